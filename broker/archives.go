package broker

import (
	"gregor/broker/internal/storage/archive"
	"gregor/log/vfs"
)

// The types for reading the folders of gregor.archive.dir.
type (
	// Archives is what FindArchives has found.
	Archives = archive.Found
	// ArchivePartition is the archived segments of one partition. Its Read visits each offset once.
	ArchivePartition = archive.Partition
	// ArchiveSegment is one archived file.
	ArchiveSegment = archive.Segment
	// ArchiveRange is a range of offsets.
	ArchiveRange = archive.Range
	// ArchiveVisitor receives the batches, damage and gaps of a partition.
	ArchiveVisitor = archive.Visitor
	// ArchiveBatch is an archived record batch.
	ArchiveBatch = archive.Batch
)

// FindArchives lists the archived segments in and below dirs, of one topic or, if topic is empty, of all. It needs no
// running broker, and changes nothing.
func FindArchives(dirs []string, topic string) (Archives, error) {
	return archive.Find(vfs.OS(), dirs, topic)
}
