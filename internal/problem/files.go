package problem

// File descriptors and inodes.
var (
	// FewFileDescriptors means that a broker uses 80% of its limit of open files.
	// Symptom: nodes.
	// Fix: raise the limit, or lower `max.connections`.
	FewFileDescriptors = Kind{
		Name: "few_file_descriptors", Impact: AtRisk, Page: "reference/failures.md#file-descriptors-and-inodes",
	}

	// NoFileDescriptors means that a broker cannot open files or accept connections.
	// Symptom: writes.
	// Fix: raise the limit of open files, or lower `max.connections`.
	NoFileDescriptors = Kind{
		Name: "no_file_descriptors", Impact: ClientsFail, Strict: true,
		Page: "reference/failures.md#file-descriptors-and-inodes",
	}

	// FewInodes means that the file system of a log directory uses 90% of its inodes.
	// Symptom: disks.
	// Fix: remove other programs' files, delete a topic or enlarge the file system.
	FewInodes = Kind{Name: "few_inodes", Impact: AtRisk, Page: "reference/failures.md#file-descriptors-and-inodes"}

	// NoInodes means that a file system has free space, but cannot create files.
	// Symptom: writes.
	// Fix: remove other programs' files, delete a topic or enlarge the file system.
	NoInodes = Kind{
		Name: "no_inodes", Impact: ClientsFail, Strict: true, Page: "reference/failures.md#file-descriptors-and-inodes",
	}
)
