package consequence

import "slices"

// Operation is a dangerous change other than that of a setting. Its value is its name in the manual.
type Operation string

// The operations that have a row.
const (
	DeleteTopic            Operation = "Delete a topic"
	TrimTopic              Operation = "Trim a topic"
	EraseKey               Operation = "Erase a key"
	AddPartitions          Operation = "Add partitions"
	AddCompactedPartitions Operation = "Add partitions to a compacted topic"
	LowerReplicationFactor Operation = "Lower the replication factor"
	ElectUnclean           Operation = "Elect an unclean leader"
	AcceptMissing          Operation = "Accept missing offsets"
	DeleteSetAside         Operation = "Delete what was set aside"
	RemoveNode             Operation = "Remove a node"
	DeleteGroup            Operation = "Delete a group"
	ResetGroup             Operation = "Reset a group"
	DeleteQueue            Operation = "Delete a queue"
	AbortTransaction       Operation = "Abort a transaction"
	CommitTransaction      Operation = "Commit a hanging transaction"
	DeleteSubject          Operation = "Delete a subject or version permanently"
	DeleteUser             Operation = "Delete a user"
	PromoteMirror          Operation = "Promote a mirror"
	FailOverMirror         Operation = "Fail over a mirror"
	DeleteLink             Operation = "Delete a mirror link"
	CopyBack               Operation = "Copy back to a mirror's source"
)

type operationRow struct {
	operation Operation
	harm      Harm
	text      string
}

func operationRows() []operationRow {
	return []operationRow{
		{DeleteTopic, DeletesRecords | Irreversible, "the records of a deleted topic are gone for good"},
		{TrimTopic, DeletesRecords | Irreversible, "trimmed records are deleted even if a group has not read them"},
		{EraseKey, DeletesRecords | Irreversible, "the values of an erased key are deleted even if a group has not read them"},
		{AddPartitions, Irreversible, "keys will map to other partitions, and partitions cannot be removed"},
		{AddCompactedPartitions, Irreversible, "keys will map to other partitions, so compaction will never remove " +
			"their old values, and partitions cannot be removed"},
		{LowerReplicationFactor, WeakensDurability, "with fewer replicas, records survive fewer lost disks"},
		{ElectUnclean, DeletesRecords | Irreversible, "an unclean election loses every acknowledged record that the " +
			"new leader lacks; starting a broker of the ISR or ELR instead loses none"},
		{AcceptMissing, Irreversible, "consumers and other replicas go on without the missing records"},
		{DeleteSetAside, DeletesRecords | Irreversible, "what was set aside may have the only copy of some records"},
		{RemoveNode, Irreversible, "a node is removed from the cluster for good"},
		{DeleteGroup, Irreversible, "a deleted group loses its offsets, so it may skip records or read them again"},
		{ResetGroup, Irreversible, "a reset group skips records or reads them again"},
		{DeleteQueue, DeletesRecords | Irreversible,
			"the waiting jobs and the dead letters of a deleted queue are gone for good"},
		{AbortTransaction, DeletesRecords | Irreversible,
			"consumers with read_committed never get the records of an aborted transaction"},
		{CommitTransaction, Irreversible, "consumers get the records, even if the producer aborted them"},
		{DeleteSubject, Irreversible, "records that use a permanently deleted schema can no longer be decoded"},
		{DeleteUser, Irreversible, "the password of a deleted user cannot be recovered"},
		{PromoteMirror, Irreversible, "the copy ends, and this cannot be undone"},
		{FailOverMirror, Irreversible, "records that have not been copied will be missing, and this cannot be undone"},
		{DeleteLink, Irreversible, "without the link, gregor mirror copy-back cannot work"},
		{CopyBack, Irreversible, "records that are written to the source cannot be taken back"},
	}
}

// Of returns the consequence of an operation.
func Of(operation Operation) Consequence {
	rows := operationRows()
	row := rows[slices.IndexFunc(rows, func(r operationRow) bool { return r.operation == operation })]
	return Consequence{Harm: row.harm, Text: row.text}
}

// OfAddingPartitions returns the consequence of more partitions for a topic with the given settings in force.
func OfAddingPartitions(settings map[string]string) Consequence {
	if hasAll(settings[policyKey], "compact") {
		return Of(AddCompactedPartitions)
	}
	return Of(AddPartitions)
}
