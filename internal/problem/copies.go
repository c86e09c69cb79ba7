package problem

// Tiered storage, mirrors and dead letters.
var (
	RemoteStoreMissing = Kind{
		Name: "remote_store_missing", Impact: WorkStalled, Page: "operations/tiered-storage.md", Strict: true,
	}
	RemoteStoreUnavailable = Kind{
		Name: "remote_store_unavailable", Impact: WorkStalled, Page: "operations/tiered-storage.md", Strict: true,
	}
	RemoteCopyFailing = Kind{
		Name: "remote_copy_failing", Impact: WorkStalled, Page: "operations/tiered-storage.md", Strict: true,
	}
	RemoteCopyLate = Kind{
		Name: "remote_copy_late", Impact: WorkStalled, Page: "operations/tiered-storage.md", Strict: true,
	}
	RemoteReadOnly      = Kind{Name: "remote_read_only", Impact: AtRisk, Page: "operations/restore.md"}
	RemoteObjectDamaged = Kind{
		Name: "remote_object_damaged", Impact: ClientsFail, Page: "operations/tiered-storage.md", Strict: true,
	}
	RemoteBackup       = Kind{Name: "remote_backup", Impact: WorkStalled, Page: "operations/backup.md", Strict: true}
	MirrorFailed       = Kind{Name: "mirror_failed", Impact: WorkStalled, Page: "operations/mirror.md", Strict: true}
	MirrorSource       = Kind{Name: "mirror_source", Impact: WorkStalled, Page: "operations/mirror.md", Strict: true}
	MirrorBroker       = Kind{Name: "mirror_broker", Impact: WorkStalled, Page: "operations/mirror.md", Strict: true}
	MirrorLeftBehind   = Kind{Name: "mirror_left_behind", Impact: AtRisk, Page: "operations/mirror.md", Strict: true}
	DeadLettersWaiting = Kind{
		Name: "dead_letters_waiting", Impact: WorkStalled, Page: "guides/job-queue.md", Strict: true,
	}
)
