package log

import (
	"fmt"
	"math"
	"slices"
)

// overlaps reports whether m is known to have taken an offset in [from, to).
func (m Loss) overlaps(from, to int64) bool { return max(m.From, from) < min(m.To, to) }

// FirstMissing returns the first offset at or above from that one of Losses is known to have taken, or math.MaxInt64.
// It is below StartOffset if the oldest segments are missing.
//
// Read skips such offsets. Their files may still be put back, so a caller that never returns to an offset, or deletes
// what it has passed, has to wait there.
func (l *Log) FirstMissing(from int64) int64 {
	for _, m := range l.Losses() {
		if m.overlaps(from, math.MaxInt64) {
			return max(m.From, from)
		}
	}
	return math.MaxInt64
}

// CheckComplete returns an error that names the losses if FirstMissing(from) is below to.
func (l *Log) CheckComplete(from, to int64) error {
	within := slices.DeleteFunc(slices.Clone(l.Losses()), func(m Loss) bool { return !m.overlaps(from, to) })
	if len(within) == 0 {
		return nil
	}
	return fmt.Errorf("%s; put the files back, or accept the loss with gregor repair", DescribeLosses(within))
}
