package problem

// Groups and queues.
var (
	// UnreadDeleted means that retention has deleted records that a group had not read.
	// Symptom: records.
	// Fix: produce them again if they are needed, and accept the loss with `gregor repair`.
	UnreadDeleted = Kind{
		Name: "unread_deleted", Impact: AtRisk, DataMissing: true,
		Page: "guides/groups.md#unread-records-and-retention",
	}

	// UnreadExpiring means that retention will soon delete records that a group has not read.
	// Symptom: reads.
	// Fix: let the group catch up, name it in the topic's `gregor.retention.groups`, or delete the group.
	UnreadExpiring = Kind{
		Name: "unread_expiring", Impact: AtRisk, Page: "guides/groups.md#unread-records-and-retention",
	}

	// OffsetsExpiring means that a group with unread records will soon lose its offsets.
	// Symptom: reads.
	// Fix: start the group, name it in the topic's `gregor.retention.groups`, or delete it.
	OffsetsExpiring = Kind{Name: "offsets_expiring", Impact: AtRisk, Page: "reference/groups.md#when-offsets-expire"}

	// GroupHoldsRecords means that a topic keeps growing for a group that stopped long ago.
	// Symptom: reads.
	// Fix: start the group, or remove it from the topic's `gregor.retention.groups`.
	GroupHoldsRecords = Kind{Name: "group_holds_records", Impact: AtRisk, Page: "reference/groups.md#when-offsets-expire"}

	// QueueNoWorker means that jobs wait in a queue without workers.
	// Symptom: reads.
	// Fix: start a worker.
	QueueNoWorker = Kind{Name: "queue_no_worker", Impact: WorkStalled, Page: "guides/job-queue.md#write-a-worker"}

	// QueueGroupTaken means that a plain consumer has used the name of a queue's group, so no worker can join it.
	// Symptom: reads.
	// Fix: give that consumer another group, and run `gregor group delete GROUP`.
	QueueGroupTaken = Kind{Name: "queue_group_taken", Impact: WorkStalled, Page: "reference/queues.md#the-list-of-queues"}

	// QueueLocksExpire means that workers keep exceeding their locks, so jobs run again.
	// Symptom: reads.
	// Fix: take fewer jobs at a time, or allow longer locks.
	QueueLocksExpire = Kind{Name: "queue_locks_expire", Impact: AtRisk, Page: "guides/job-queue.md#long-jobs"}

	// QueueFailed means that a queue has dead letters.
	// Symptom: reads.
	// Fix: correct the cause and run `gregor queue replay`. With `--from end`, that discards them instead.
	QueueFailed = Kind{Name: "queue_failed_jobs", Impact: AtRisk, Page: "guides/job-queue.md#replay-dead-letters"}
)
