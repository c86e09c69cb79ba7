package problem

// Groups and queues.
var (
	UnreadDeleted  = Kind{Name: "unread_deleted", Impact: AtRisk, Page: "guides/groups.md", DataMissing: true}
	UnreadExpiring = Kind{Name: "unread_expiring", Impact: AtRisk, Page: "guides/groups.md"}
	QueueNoWorker  = Kind{Name: "queue_no_worker", Impact: WorkStalled, Page: "guides/job-queue.md"}
	QueueFailed    = Kind{Name: "queue_failed_jobs", Impact: WorkStalled, Page: "guides/job-queue.md"}
)
