package wholelog

import (
	"iter"
	"math"

	"gregor/log"
	"gregor/log/batch"
)

// IsEmpty reports whether an entry is a batch without records. Compaction leaves such batches, and they stand for the
// offsets that a restore or a loss has skipped.
func IsEmpty(e batch.Entry) bool { return e.Magic == 2 && e.Size == batch.HeaderSize }

// Headers iterates over the batches from the one that holds offset up to limit, across segments and tiers. It ends
// after an error.
func (l Log) Headers(offset int64, limit log.ReadLimit) iter.Seq2[log.EntryHeader, error] {
	return func(yield func(log.EntryHeader, error) bool) {
		for next, more := offset, true; more; {
			slice, err := l.Read(next, math.MaxInt, limit, true)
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
