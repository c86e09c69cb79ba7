package skipped

import "gregor/log/batch"

const (
	// MinOffsets is the least number of offsets in a skipped range.
	MinOffsets = 1 << 20

	emptyBatch = 61 // the size of a batch without records
)

// Filler returns an empty batch that spans the offsets from first to last. A log that appends it continues after last,
// and consumers that read it move there too.
func Filler(first, last int64, leaderEpoch int32) []byte { return filler(first, last, leaderEpoch, 0) }

// LossFiller is a Filler for a log that may have lost its end while other logs have kept theirs, so that it may lack
// markers that their coordinators take for written. Its timestamp type tells it apart, which means nothing to the
// readers of a batch without records.
func LossFiller(first, last int64, leaderEpoch int32) []byte {
	return filler(first, last, leaderEpoch, batch.AttrLogAppendTime)
}

// IsLoss reports whether a filler is a LossFiller.
func IsLoss(filler []byte) bool { return filler[batch.AttributesPos+1]&batch.AttrLogAppendTime != 0 }

func filler(first, last int64, leaderEpoch int32, attributes int16) []byte {
	return batch.AppendEmpty(nil, &batch.Header{
		BaseOffset: first, LastDelta: int32(last - first), LeaderEpoch: leaderEpoch, Magic: 2, MaxTimestamp: -1,
		ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1, Attributes: attributes,
	})
}

// FillsSegment reports whether a segment with that many bytes and offsets is part of a skipped range, and has no
// record. continues says that the same holds for the segment before it.
func FillsSegment(bytes, offsets int64, continues bool) bool {
	if offsets < MinOffsets {
		return continues && bytes == emptyBatch
	}
	return bytes == emptyBatch || bytes == 2*emptyBatch
}
