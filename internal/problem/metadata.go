package problem

// Metadata.
var (
	// SettingsLost means that the file with the settings of topics and groups was lost.
	// Symptom: records.
	// Fix: restore it, or set them again and run `gregor repair`.
	SettingsLost = Kind{
		Name: "settings_lost", Impact: AtRisk, Strict: true, DataMissing: true,
		Page: "reference/storage.md#where-the-metadata-is",
	}

	// OldMetadata means that the metadata lost changes while the broker ran.
	// Symptom: records.
	// Fix: restart the broker.
	OldMetadata = Kind{Name: "old_metadata", Impact: AtRisk, Page: "reference/damage.md#old-metadata", Strict: true}

	// RecordsSetAside means that logs are newer than the metadata or were written outside the cluster, and were set
	// aside.
	// Symptom: records.
	// Fix: print or delete them with `gregor repair`.
	RecordsSetAside = Kind{
		Name: "records_set_aside", Impact: AtRisk, Strict: true, DataMissing: true,
		Page: "reference/damage.md#getting-the-records-back",
	}

	// UnservedLogs means that the metadata does not know some logs.
	// Symptom: records.
	// Fix: print or delete them with `gregor repair`.
	UnservedLogs = Kind{
		Name: "unserved_logs", Impact: AtRisk, Strict: true, DataMissing: true,
		Page: "reference/damage.md#getting-the-records-back",
	}

	// MovedReplicasKept means that logs of replicas that moved away were kept.
	// Symptom: disks.
	// Fix: delete them with `gregor repair`, unless the metadata was restored.
	MovedReplicasKept = Kind{
		Name: "moved_replicas_kept", Impact: AtRisk, Page: "reference/damage.md#after-a-move", Strict: true,
	}

	// RetentionHeld means that retention waits, because the metadata lost a change of it.
	// Symptom: disks.
	// Fix: repeat the change.
	RetentionHeld = Kind{
		Name: "retention_held", Impact: WorkStalled, Page: "reference/damage.md#resuming-retention", Strict: true,
	}

	// RetentionUnprotected means that a change of retention could not be noted on disk.
	// Symptom: disks.
	// Fix: free or repair the disk.
	RetentionUnprotected = Kind{
		Name: "retention_unprotected", Impact: AtRisk, Page: "reference/damage.md#old-metadata", Strict: true,
	}

	// MetadataDiverged means that a node has committed metadata that the leader lacks.
	// Symptom: nodes.
	// Fix: follow the advice of that node.
	MetadataDiverged = Kind{
		Name: "metadata_diverged", Impact: ClientsFail, Strict: true,
		Page: "reference/replication.md#when-the-leader-lacks-changes",
	}

	// InternalTopicSettings means that an internal topic has a harmful setting.
	// Symptom: other.
	// Fix: run the command in the message.
	InternalTopicSettings = Kind{
		Name: "internal_topic_settings", Impact: AtRisk, Page: "reference/storage.md#internal-topics", Strict: true,
	}

	// InternalTopicGrown means that an internal topic got more partitions, so earlier state is not used.
	// Symptom: records.
	// Fix: check the offsets of groups, and open transactions.
	InternalTopicGrown = Kind{
		Name: "internal_topic_grown", Impact: AtRisk, Page: "reference/storage.md#internal-topics", Strict: true,
	}
)
