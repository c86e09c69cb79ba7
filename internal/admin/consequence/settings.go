package consequence

import (
	"slices"
	"strings"
	"sync"

	"gregor/internal/protocol/topickey"
)

// FlushMessagesKey is the topic key that, above 1, ends the sync before the acknowledgement.
const FlushMessagesKey = "flush.messages"

const (
	policyKey             = "cleanup.policy"
	maxLong               = "9223372036854775807"
	defaultRetentionHours = "168"
	defaultOffsetsMinutes = "10080"
)

// keys has the name of one setting in each scope.
type keys [Group + 1]string

// settingRow is the row of a setting whose change can be dangerous. The other keys are in testdata/harmless.txt.
type settingRow struct {
	keys keys
	harm Harm
	// when describes worse for the manual, and effect completes a sentence such as "retention.ms=5 will".
	when, effect string
	worse        func(change) bool
	// lasting, if set, reports whether a value is dangerous whatever came before it.
	lasting func(value string) bool
	// initial is the built-in default, and worst stands for an inherited value that is not known.
	initial, worst string
	needsConsent   bool // of the topic key
}

func (r settingRow) valueIn(scope Scope, settings map[string]string) string {
	if value := strings.TrimSpace(settings[r.keys[scope]]); value != "" {
		return value
	}
	if _, given := settings[r.keys[scope]]; given && r.keys[Topic] == policyKey { // the empty policy keeps everything
		return ""
	}
	return r.initial
}

var settingRows = sync.OnceValue(func() []settingRow {
	return slices.Concat(retentionRows(), holdRows(), durabilityRows(), brokerRows(), groupRows())
})

func retentionRows() []settingRow {
	const expire = "delete older records, a whole segment at a time, where cleanup.policy includes delete"
	return []settingRow{
		{keys: keys{"retention.ms", "log.retention.ms"}, harm: DeletesRecords, needsConsent: true,
			when: "lowered", worse: retentionLowered(0), worst: "0", effect: expire},
		{keys: keys{Broker: "log.retention.minutes"}, harm: DeletesRecords,
			when: "lowered", worse: retentionLowered(1), worst: "0", effect: expire},
		{keys: keys{Broker: "log.retention.hours"}, harm: DeletesRecords,
			when: "lowered", worse: retentionLowered(2), initial: defaultRetentionHours, worst: "0", effect: expire},
		{keys: keys{"retention.bytes", "log.retention.bytes"}, harm: DeletesRecords, needsConsent: true,
			when: "lowered", worse: lowered, initial: "-1", worst: "0",
			effect: "delete the oldest segments of larger partitions, where cleanup.policy includes delete"},
		{keys: keys{policyKey, "log.cleanup.policy"}, harm: DeletesRecords, needsConsent: true,
			when: "given another policy", worse: itemAdded, initial: "delete", worst: "compact,delete",
			effect: "delete the records that the added policy does not keep"},
		{keys: keys{"delete.retention.ms", "log.cleaner.delete.retention.ms"}, harm: DeletesRecords, needsConsent: true,
			when: "lowered", worse: lowered, initial: "86400000", worst: "0",
			effect: "let compaction remove tombstones sooner, so that slow consumers can miss deletions"},
		{keys: keys{"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"}, harm: DeletesRecords,
			needsConsent: true, when: "lowered", worse: lowered, initial: "0", worst: "0",
			effect: "let compaction remove the earlier values of keys sooner"},
		{keys: keys{Topic: "remote.storage.enable"}, harm: DeletesRecords, needsConsent: true,
			when: "turned off", worse: turnedOff, initial: "false",
			effect: "delete the topic's records from the store, including those that no broker has"},
	}
}

// holdRows are the settings that make retention wait, or keep what it deletes.
func holdRows() []settingRow {
	return []settingRow{
		{keys: keys{Topic: topickey.RetentionGroups}, harm: DeletesRecords, needsConsent: true,
			when: "missing a group that it had", worse: itemRemoved,
			effect: "let retention delete records that a removed group has not finished"},
		{keys: keys{Topic: topickey.RetentionSchedule}, harm: DeletesRecords, needsConsent: true,
			when: "changed or removed", worse: replaced,
			effect: "let retention delete records before the time that was scheduled"},
		{keys: keys{Topic: topickey.DeliverTo}, harm: DeletesRecords, needsConsent: true,
			when: "removed", worse: emptied,
			effect: "let retention delete records that have not been delivered"},
		{keys: keys{Topic: topickey.Archive}, harm: DeletesRecords, needsConsent: true,
			when: "turned off", worse: turnedOff, initial: "false",
			effect: "let retention delete records without archiving them"},
	}
}

func durabilityRows() []settingRow {
	return []settingRow{
		{keys: keys{FlushMessagesKey, "log.flush.interval.messages"}, harm: WeakensDurability,
			when: "raised", worse: raised, lasting: aboveOne, initial: "1", worst: maxLong,
			effect: "acknowledge records before they are synced to disk, so that a power cut can lose them"},
		{keys: keys{"flush.ms", "log.flush.interval.ms"}, harm: WeakensDurability,
			when: "raised while `flush.messages` is above 1", worse: syncDelayed, worst: maxLong,
			effect: "leave acknowledged records unsynced for longer"},
		{keys: keys{"min.insync.replicas", "min.insync.replicas"}, harm: WeakensDurability,
			when: "lowered", worse: lowered, initial: "1", worst: "1",
			effect: "acknowledge records that fewer replicas have"},
		{keys: keys{"unclean.leader.election.enable", "unclean.leader.election.enable"},
			harm: DeletesRecords | WeakensDurability, needsConsent: true,
			when: "turned on", worse: turnedOn, lasting: isTrue, initial: "false", worst: "true",
			effect: "let a replica that lacks acknowledged records become leader, which loses them"},
		{keys: keys{Topic: topickey.BackupEnable}, harm: WeakensDurability, needsConsent: true,
			when: "turned off", worse: turnedOff, lasting: isFalse, initial: "true", worst: "false",
			effect: "leave the topic's records out of the continuous backup"},
		{keys: keys{Topic: "remote.log.copy.disable"}, harm: WeakensDurability,
			when: "turned on", worse: turnedOn, initial: "false",
			effect: "keep new segments of a tiered topic only on the brokers"},
	}
}

func brokerRows() []settingRow {
	return []settingRow{
		{keys: keys{Broker: backupRetentionKey}, harm: ErasesHistory,
			when: "lowered", worse: lowered, lasting: historyIsShort, initial: "86400000", worst: "0",
			effect: "erase the restore points of the backup that are older than this many milliseconds"},
		{keys: keys{Broker: "gregor.backup.scope"}, harm: WeakensDurability,
			when: "set to `tiered`", worse: func(c change) bool { return c.old != "tiered" && c.next == "tiered" },
			initial: "auto", worst: "tiered",
			effect: "back up only the closed segments of tiered topics"},
		{keys: keys{Broker: "gregor.data.temporary"}, harm: WeakensDurability,
			when: "turned on", worse: turnedOn, initial: "false", worst: "true",
			effect: "keep new records in a temporary directory, which is deleted when the broker stops"},
		{keys: keys{Broker: "gregor.remote.backup"}, harm: WeakensDurability,
			when: "turned off", worse: turnedOff, initial: "false", worst: "false",
			effect: "stop the backup"},
		{keys: keys{Broker: "gregor.archive.retention.ms"}, harm: DeletesRecords,
			when: "lowered", worse: lowered, initial: "-1", worst: "0",
			effect: "delete older segments from the archive"},
		{keys: keys{Broker: "gregor.disk.delete.percent"}, harm: DeletesRecords,
			when: "turned on or lowered", worse: deletionAdvanced, lasting: positive, initial: "0", worst: "1",
			effect: "delete records before their retention ends while a disk is fuller than this"},
		{keys: keys{Broker: "gregor.disk.delete.keep.ms"}, harm: DeletesRecords,
			when:    "lowered while `gregor.disk.delete.percent` is on",
			worse:   func(c change) bool { return lowered(c) && positive(c.others["gregor.disk.delete.percent"]) },
			initial: "3600000", worst: "0",
			effect: "delete younger records when a disk fills up"},
		{keys: keys{Broker: "gregor.fast.boot"}, harm: WeakensDurability,
			when: "turned on", worse: turnedOn, lasting: isTrue, initial: "false", worst: "true",
			effect: "open logs without checking their ends, which is unsafe after a power cut"},
	}
}

// groupRows are the settings by which a group can lose its place or its work.
func groupRows() []settingRow {
	return []settingRow{
		{keys: keys{Broker: "offsets.retention.minutes"}, harm: Irreversible,
			when: "set or lowered", worse: offsetsExpireSooner, initial: defaultOffsetsMinutes, worst: "1",
			effect: "delete the offsets of groups that have had no members for longer"},
		{keys: keys{Broker: "group.share.delivery.count.limit", Group: "share.delivery.count.limit"}, harm: Irreversible,
			when: "lowered", worse: lowered, initial: "5", worst: "2",
			effect: "give up records after fewer deliveries"},
		{keys: keys{Group: "errors.deadletterqueue.topic.name"}, harm: Irreversible,
			when: "removed", worse: emptied,
			effect: "give up failed records without a dead letter"},
	}
}
