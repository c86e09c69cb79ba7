// Package erasure declares what the broker needs of a log to take deleted records out of segments that stay. See
// docs/design/deletion.md.
package erasure

import "context"

// Eraser removes what the deletion of whole segments does not reach.
type Eraser interface {
	// Trimmed describes the segment that holds the log start offset. found is false unless that segment also has a
	// batch of records that lies wholly below the start.
	Trimmed() (s Segment, found bool, err error)
	// Roll closes the active segment if it has the given base offset.
	Roll(base int64) error
	// DropTrimmed writes the segment that holds start again, without the batches below it. start and bound are the
	// checkpointed log start offset and recovery point. It reports false if the segment cannot be replaced yet: it must
	// be closed, and end at or below bound and the last stable offset. Its error wraps a *diskroom.Shortage if
	// the disk cannot spare room for the copy.
	DropTrimmed(ctx context.Context, start, bound int64) (done bool, err error)
	// Shrink releases the space that the file system has set aside beyond the end of a closed segment. It does nothing
	// if base is not that of such a segment.
	Shrink(base int64) error
	// PrepareCompaction gives compaction work in a log that gets no records: an active segment that has reached
	// segment.ms, and tombstones that have expired. Expired tombstones cause at most one compaction in lagMs.
	PrepareCompaction(ctx context.Context, lagMs int64) error
}

// Segment is a segment with records below the log start offset.
type Segment struct {
	Base   int64
	Active bool
	// Rewritten says that it lacks its first records already, as after an earlier DropTrimmed.
	Rewritten bool
	// TrimmedBytes is the size of its batches below the log start, and KeptBytes that of the others.
	TrimmedBytes, KeptBytes int64
}
