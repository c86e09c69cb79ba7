package problem

// Disks and stored data.
var (
	WritesStopped  = Kind{Name: "writes_stopped", Impact: ClientsFail, Page: "operations/disk-space.md", Strict: true}
	DiskSpace      = Kind{Name: "disk_space", Impact: AtRisk, Page: "operations/disk-space.md"}
	OfflineLogDir  = Kind{Name: "offline_log_dir", Impact: ClientsFail, Page: "operations/data-directories.md"}
	FailedReplicas = Kind{Name: "failed_replicas", Impact: ClientsFail, Page: "operations/data-directories.md"}
	DiskFull       = Kind{Name: "disk_full", Impact: ClientsFail, Page: "operations/disk-space.md", Strict: true}
	DiskStalled    = Kind{Name: "disk_stalled", Impact: ClientsFail, Page: "operations/disk-faults.md", Strict: true}
	DiskFailing    = Kind{Name: "disk_failing", Impact: ClientsFail, Page: "operations/disk-faults.md", Strict: true}
	FilesVanished  = Kind{
		Name: "files_vanished", Impact: ClientsFail, Page: "operations/data-directories.md", Strict: true, DataMissing: true,
	}
	MissingOffsets = Kind{
		Name: "missing_offsets", Impact: ClientsFail, Page: "operations/missing-offsets.md", Strict: true, DataMissing: true,
	}
	DamagedSegment = Kind{
		Name: "damaged_segment", Impact: ClientsFail, Page: "operations/scrubbing.md", Strict: true, DataMissing: true,
	}
	RepairedSegment = Kind{Name: "repaired_segment", Impact: AtRisk, Page: "operations/scrubbing.md", Strict: true}
	DisputedRecords = Kind{
		Name: "disputed_records", Impact: ClientsFail, Page: "operations/data-directories.md", Strict: true,
	}
	UnprovenLogStart = Kind{
		Name: "unproven_log_start", Impact: AtRisk, Page: "operations/missing-offsets.md", Strict: true,
	}
)
