package problem

// Background jobs. JobStalled is for those without a kind of their own.
var (
	// JobStalled means that background work is stuck, such as checkpoints, scrubbing or transaction markers.
	// Symptom: other.
	// Fix: do what the problem says.
	JobStalled = Kind{Name: "job_stalled", Impact: WorkStalled, Page: "reference/diagnostics.md#problems"}

	// ArchiveStalled means that expired segments are not archived, or the archive does not expire.
	// Symptom: disks.
	// Fix: mount `gregor.archive.dir`, and check its space and permissions.
	ArchiveStalled = Kind{
		Name: "archive_stalled", Impact: WorkStalled, Page: "reference/archive.md#when-the-archive-fails",
	}

	// RetentionStalled means that old segments cannot be deleted, or trimmed records cannot be erased in time.
	// Symptom: disks.
	// Fix: check the disk and its permissions, or end what the problem says that erasing waits for.
	RetentionStalled = Kind{
		Name: "retention_stalled", Impact: WorkStalled, Page: "operations/data-directories.md#when-a-disk-fills-up",
	}

	// CompactionStalled means that a log cannot be compacted.
	// Symptom: disks.
	// Fix: free disk space, or repair the log.
	CompactionStalled = Kind{
		Name: "compaction_stalled", Impact: WorkStalled, Page: "operations/data-directories.md#when-a-disk-fills-up",
	}

	// DeliveryStalled means that delayed records are not delivered.
	// Symptom: reads.
	// Fix: correct the target topic as the problem says.
	DeliveryStalled = Kind{
		Name: "delivery_stalled", Impact: WorkStalled, Page: "reference/queues.md#changes-while-records-wait",
	}

	// CoordinatorFailed means that the state in a partition of an internal topic cannot be loaded.
	// Symptom: reads.
	// Fix: restore the partition, or see `gregor repair`.
	CoordinatorFailed = Kind{
		Name: "coordinator_failed", Impact: ClientsFail, Page: "operations/recovery.md#damaged-records",
	}

	// MirrorStalled means that the copy of records, or of another kind of state, stands still.
	// Symptom: copies.
	// Fix: `gregor mirror status` gives the cause.
	MirrorStalled = Kind{Name: "mirror_stalled", Impact: WorkStalled, Page: "reference/mirror.md#when-a-topic-fails"}

	// MirrorStateMissing means that the source has other state that the copied topics need, such as schemas.
	// Symptom: copies.
	// Fix: `gregor mirror status` names it, with the fix.
	MirrorStateMissing = Kind{Name: "mirror_state_missing", Impact: AtRisk, Page: "reference/mirror.md#what-is-lacking"}

	// MirrorTopicMissing means that a link does not copy a topic that it should.
	// Symptom: copies.
	// Fix: delete the topic of that name here, or exclude it.
	MirrorTopicMissing = Kind{
		Name: "mirror_topic_missing", Impact: AtRisk, Page: "reference/mirror.md#what-is-lacking", Strict: true,
	}

	// DeadLetterTopicMissing means that a group's dead-letter topic does not exist.
	// Symptom: reads.
	// Fix: create it, or remove the group's setting.
	DeadLetterTopicMissing = Kind{
		Name: "dead_letter_topic_missing", Impact: AtRisk, Page: "reference/queues.md#dead-letters",
	}
)
