package tierlog

import "gregor/log/batch"

// A log that may have lost its end skips offsets. An empty batch spans them, and a second one ends a range that is too
// wide for one. The range begins a segment, and compaction keeps it so. The log can then go on starting at the
// range when all records before it are deleted; see Skips.StartFor.

const (
	// MinSkipped is the least number of offsets in such a range.
	MinSkipped = 1 << 20
	// KeepSkipped is the verdict of retention on a segment that has only skipped offsets.
	KeepSkipped = "skipped_offsets"

	emptyBatch = 61 // the size of a batch without records
)

// Filler returns an empty batch that spans the offsets from first to last. A log that appends it continues after last,
// and consumers that read it move there too.
func Filler(first, last int64, leaderEpoch int32) []byte {
	return batch.AppendEmpty(nil, &batch.Header{
		BaseOffset: first, LastDelta: int32(last - first), LeaderEpoch: leaderEpoch, Magic: 2, MaxTimestamp: -1,
		ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
	})
}

// OnlySkips reports whether a segment with that many bytes and offsets is part of a skipped range, and has no record.
// continues says that the same holds for the segment before it.
func OnlySkips(bytes, offsets int64, continues bool) bool {
	if offsets < MinSkipped {
		return continues && bytes == emptyBatch
	}
	return bytes == emptyBatch || bytes == 2*emptyBatch
}
