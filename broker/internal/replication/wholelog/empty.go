package wholelog

import (
	"iter"
	"math"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/skipped"
)

// IsEmpty reports whether an entry is a batch without records. Compaction leaves such batches, and they stand for the
// offsets that a restore or a loss has skipped.
func IsEmpty(e batch.Entry) bool { return e.Magic == 2 && e.Size == batch.HeaderSize }

// Headers iterates over the batches from the one that holds offset up to limit, across segments and tiers. It ends
// after an error.
func (l Log) Headers(offset int64, limit log.ReadLimit) iter.Seq2[log.EntryHeader, error] {
	return func(yield func(log.EntryHeader, error) bool) {
		for next, more := offset, true; more; {
			slice, err := l.Fetch(log.FetchRequest{Offset: next, MaxBytes: math.MaxInt, Limit: limit, MinOne: true})
			if err != nil {
				yield(log.EntryHeader{}, err)
				return
			}
			more = false
			for h, err := range slice.Headers() {
				more = yield(h, err) && err == nil
				if !more {
					break
				}
				next = h.LastOffset + 1
			}
			slice.Release()
		}
	}
}

// StartFor is skipped.Ranges.StartFor for both tiers. A range that the store cannot show counts as records, so that a
// trim does not depend on the store.
func (l Log) StartFor(offset int64) (int64, error) {
	offset, err := l.Log.StartFor(offset)
	if err != nil {
		return 0, err
	}
	for l.IsRemote(offset - 1) {
		skip, found := l.remoteSkip(offset - 1)
		start := skipped.Ranges{skip}.StartFor(offset)
		if !found || start == offset {
			break
		}
		offset = max(start, l.StartOffset())
	}
	return offset, nil
}

// remoteSkip returns the skipped range with which the remote segment that holds an offset begins.
func (l Log) remoteSkip(offset int64) (skip skipped.Range, found bool) {
	var s replica.RemoteSegment
	err := l.askRemote(func(r replica.RemoteReader) (err error) {
		s, err = r.Segment(l.partition, offset)
		return err
	})
	if err != nil || s.End-s.Start < skipped.MinOffsets {
		return skipped.Range{}, false
	}
	skip = skipped.Range{From: s.Start, To: max(s.Start, l.StartOffset())}
	for h, err := range l.Headers(skip.To, log.ToHighWatermark) {
		if err != nil || !IsEmpty(h.Entry) {
			break
		}
		skip.To = h.LastOffset + 1
		found = true
	}
	return skip, found && skip.To-skip.From >= skipped.MinOffsets
}
