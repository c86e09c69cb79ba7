package problem

// Tiered storage, mirrors and dead letters.
var (
	// RemoteStoreMissing means that a broker has tiered topics but no remote store.
	// Symptom: copies.
	// Fix: set `gregor.remote.url`.
	RemoteStoreMissing = Kind{
		Name: "remote_store_missing", Impact: WorkStalled, Strict: true,
		Page: "reference/tiered-storage.md#when-the-store-fails",
	}

	// RemoteStoreUnavailable means that the remote store does not respond.
	// Symptom: copies.
	// Fix: check the store, the network and the credentials.
	RemoteStoreUnavailable = Kind{
		Name: "remote_store_unavailable", Impact: WorkStalled, Strict: true,
		Page: "reference/tiered-storage.md#when-the-store-fails",
	}

	// RemoteCopyFailing means that segments cannot be tiered.
	// Symptom: copies.
	// Fix: `gregor explain topic` gives the cause.
	RemoteCopyFailing = Kind{
		Name: "remote_copy_failing", Impact: WorkStalled, Strict: true,
		Page: "reference/tiered-storage.md#when-the-store-fails",
	}

	// RemoteCopyLate means that tiering is behind.
	// Symptom: copies.
	// Fix: check the store's speed, the rate limit and open transactions.
	RemoteCopyLate = Kind{
		Name: "remote_copy_late", Impact: WorkStalled, Strict: true,
		Page: "reference/tiered-storage.md#when-the-store-fails",
	}

	// RemoteReadOnly means that the broker only reads the bucket, as in a restore drill, and backs nothing up.
	// Symptom: copies.
	// Fix: keep real clients away from it.
	RemoteReadOnly = Kind{Name: "remote_read_only", Impact: AtRisk, Page: "reference/backup.md#a-drill"}

	// RemoteObjectDamaged means that an object is missing, damaged or archived.
	// Symptom: records.
	// Fix: restore the objects that `gregor cluster scrub` or the log names.
	RemoteObjectDamaged = Kind{
		Name: "remote_object_damaged", Impact: ClientsFail, Page: "reference/damage.md#the-remote-store", Strict: true,
	}

	// RemoteBackup means that backups to the bucket fail.
	// Symptom: copies.
	// Fix: remove the cause in the message.
	RemoteBackup = Kind{
		Name: "remote_backup", Impact: WorkStalled, Page: "operations/backup.md#checking-the-backup", Strict: true,
	}

	// MirrorFailed means that topics of a link have failed.
	// Symptom: copies.
	// Fix: see `gregor mirror status`.
	MirrorFailed = Kind{
		Name: "mirror_failed", Impact: WorkStalled, Page: "reference/mirror.md#when-a-topic-fails", Strict: true,
	}

	// MirrorSource means that a link cannot read its source.
	// Symptom: copies.
	// Fix: see `gregor mirror status`.
	MirrorSource = Kind{
		Name: "mirror_source", Impact: WorkStalled, Page: "reference/mirror.md#when-a-topic-fails", Strict: true,
	}

	// MirrorBroker means that a link does not work on every broker.
	// Symptom: copies.
	// Fix: see `gregor mirror status`.
	MirrorBroker = Kind{
		Name: "mirror_broker", Impact: WorkStalled, Page: "reference/mirror.md#when-a-topic-fails", Strict: true,
	}

	// MirrorLeftBehind means that the source has later records of promoted topics.
	// Symptom: copies.
	// Fix: see `gregor mirror status`.
	MirrorLeftBehind = Kind{
		Name: "mirror_left_behind", Impact: AtRisk, Strict: true,
		Page: "operations/migrating.md#moving-in-with-a-mirror",
	}

	// DeadLettersWaiting means that dead letters cannot be written, which holds up their queue.
	// Symptom: reads.
	// Fix: repair or create the dead-letter topic.
	DeadLettersWaiting = Kind{
		Name: "dead_letters_waiting", Impact: WorkStalled, Page: "reference/queues.md#dead-letters", Strict: true,
	}
)
