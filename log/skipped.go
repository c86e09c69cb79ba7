package log

import (
	"gregor/internal/logapi/tierlog"
	"gregor/log/batch"
)

// skipsOffsets reports whether e begins a range of skipped offsets; see tierlog.OnlySkips.
func skipsOffsets(e *batch.Entry) bool {
	return e.Size == batch.HeaderSize && e.MaxTimestamp == noTime && e.LastOffset-e.BaseOffset+1 >= tierlog.MinSkipped
}

// spareSkipped returns how many segments go if the limits delete the first n. Those that only skip offsets stay, unless
// a later one with records goes too.
func (q *retaining) spareSkipped(n int) int {
	list, gone := *q.list, q.below
	for i := q.below; i < n; i++ {
		s, next := list[i], q.end.offset
		if i+1 < len(list) {
			next = list[i+1].base
		}
		// Compaction can leave as few bytes of records, but those have timestamps.
		if !tierlog.OnlySkips(s.size.Load(), next-s.base, gone < i) || s.ensure() != nil || s.maxTime.Load() != noTime {
			gone = i + 1
		}
	}
	return gone
}
