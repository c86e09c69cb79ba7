package problem

// Background jobs. JobStalled is for those without a kind of their own.
var (
	JobStalled         = Kind{Name: "job_stalled", Impact: WorkStalled, Page: "operations/monitoring.md"}
	ArchiveStalled     = Kind{Name: "archive_stalled", Impact: WorkStalled, Page: "operations/archive.md"}
	RetentionStalled   = Kind{Name: "retention_stalled", Impact: WorkStalled, Page: "operations/disk-space.md"}
	CompactionStalled  = Kind{Name: "compaction_stalled", Impact: WorkStalled, Page: "operations/disk-space.md"}
	DeliveryStalled    = Kind{Name: "delivery_stalled", Impact: WorkStalled, Page: "guides/delayed-delivery.md"}
	CoordinatorFailed  = Kind{Name: "coordinator_failed", Impact: ClientsFail, Page: "operations/scrubbing.md"}
	MirrorStalled      = Kind{Name: "mirror_stalled", Impact: WorkStalled, Page: "operations/mirror.md"}
	MirrorStateMissing = Kind{Name: "mirror_state_missing", Impact: AtRisk, Page: "operations/mirror.md"}
	MirrorTopicMissing = Kind{Name: "mirror_topic_missing", Impact: AtRisk, Page: "operations/mirror.md", Strict: true}

	DeadLetterTopicMissing = Kind{Name: "dead_letter_topic_missing", Impact: AtRisk, Page: "guides/job-queue.md"}
)
