package problem

// Disks and stored data.
var (
	// WritesStopped means that a disk is above its watermark, so producers are rejected. It takes the place of
	// `disk_full`.
	// Symptom: writes.
	// Fix: trim or delete a topic, lower its retention, remove other files, or enlarge the disk.
	WritesStopped = Kind{
		Name: "writes_stopped", Impact: ClientsFail, Strict: true,
		Page: "operations/data-directories.md#when-a-disk-fills-up",
	}

	// DiskSpace means that a disk is 90% full, or will be full within a day at a rate that has lasted.
	// Symptom: disks.
	// Fix: trim or delete a topic, lower its retention, remove other files, or enlarge the disk.
	DiskSpace = Kind{Name: "disk_space", Impact: AtRisk, Page: "operations/data-directories.md#when-a-disk-fills-up"}

	// DiskFilling means that a disk will be full within a week at a rate that has lasted.
	// Symptom: disks.
	// Fix: lower the retention of the topics that it names, or enlarge the disk.
	DiskFilling = Kind{Name: "disk_filling", Impact: Note, Page: "operations/data-directories.md#will-the-disk-last"}

	// FutureTimestamp means that a record dated far in the future keeps its segment, and all later ones, from expiring.
	// Symptom: disks.
	// Fix: correct the producer, and trim the partition past the record.
	FutureTimestamp = Kind{
		Name: "future_timestamp", Impact: WorkStalled, Page: "reference/storage.md#timestamps-in-the-future",
	}

	// OfflineLogDir means that a log directory cannot be used.
	// Symptom: disks.
	// Fix: repair the disk and restart the broker.
	OfflineLogDir = Kind{
		Name: "offline_log_dir", Impact: ClientsFail, Page: "reference/storage.md#storage-failures", Strict: true,
	}

	// FailedReplicas means that logs have gone offline after a storage failure.
	// Symptom: disks.
	// Fix: fix the cause in the broker's log.
	FailedReplicas = Kind{Name: "failed_replicas", Impact: ClientsFail, Page: "reference/storage.md#storage-failures"}

	// DiskFull means that a disk is too full for producers.
	// Symptom: writes.
	// Fix: trim or delete a topic, lower its retention, remove other files, or enlarge the disk.
	DiskFull = Kind{
		Name: "disk_full", Impact: ClientsFail, Strict: true,
		Page: "operations/data-directories.md#when-a-disk-fills-up",
	}

	// DiskStalled means that a disk does not respond.
	// Symptom: disks.
	// Fix: check the disk and the kernel's log.
	DiskStalled = Kind{
		Name: "disk_stalled", Impact: ClientsFail, Page: "reference/failures.md#disks-that-hang-or-fail", Strict: true,
	}

	// DiskFailing means that writes to a disk fail.
	// Symptom: disks.
	// Fix: check the disk, its mount options and the kernel's log.
	DiskFailing = Kind{
		Name: "disk_failing", Impact: ClientsFail, Page: "reference/failures.md#disks-that-hang-or-fail", Strict: true,
	}

	// FilesVanished means that files were removed under a running broker.
	// Symptom: records.
	// Fix: stop the broker and put them back.
	FilesVanished = Kind{
		Name: "files_vanished", Impact: ClientsFail, Strict: true, DataMissing: true,
		Page: "reference/failures.md#files-that-vanish",
	}

	// MissingOffsets means that a log lacks records that it once had.
	// Symptom: records.
	// Fix: put the files back, or accept the loss with `gregor repair`.
	MissingOffsets = Kind{
		Name: "missing_offsets", Impact: ClientsFail, Strict: true, DataMissing: true,
		Page: "operations/recovery.md#missing-offsets",
	}

	// PartitionsLost means that a log directory is gone or empty, with partitions that have no other replica.
	// Symptom: records.
	// Fix: put the directory back if it still exists, and accept the rest with `gregor repair`.
	PartitionsLost = Kind{
		Name: "partitions_lost", Impact: AtRisk, DataMissing: true,
		Page: "reference/storage.md#missing-directories",
	}

	// DamagedSegment means that a segment has damage that no replica could repair.
	// Symptom: records.
	// Fix: restore the file, or choose what to give up with `gregor repair`.
	DamagedSegment = Kind{
		Name: "damaged_segment", Impact: ClientsFail, Strict: true, DataMissing: true,
		Page: "operations/recovery.md#damaged-records",
	}

	// RepairedSegment means that damage was repaired from another replica.
	// Symptom: disks.
	// Fix: check the disk.
	RepairedSegment = Kind{
		Name: "repaired_segment", Impact: AtRisk, Page: "reference/damage.md#what-happens-to-damage", Strict: true,
	}

	// DisputedRecords means that a replica has committed records that its leader lacks.
	// Symptom: records.
	// Fix: set the replica's history aside with `gregor repair`.
	DisputedRecords = Kind{
		Name: "disputed_records", Impact: ClientsFail, Page: "reference/damage.md#two-histories", Strict: true,
	}

	// UnprovenLogStart means that nothing proves that older records were deleted on purpose, so a copy of a replica
	// waits.
	// Symptom: records.
	// Fix: do what the problem says.
	UnprovenLogStart = Kind{
		Name: "unproven_log_start", Impact: AtRisk, Strict: true,
		Page: "reference/damage.md#what-a-start-cannot-notice",
	}
)
