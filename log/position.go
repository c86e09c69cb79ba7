package log

import (
	"runtime"
	"sync/atomic"

	"gregor/internal/invariants"
)

// logPosition is an offset between two batches, with its segment and file position, like Kafka's LogOffsetMetadata. At
// a segment boundary it may name the end of the older segment or the start of the newer.
type logPosition struct {
	offset  int64
	segment int64 // base offset
	pos     int64 // in the segment's file, in bytes
}

// unknownPos stands for a file position that readers have to look up in the index.
const unknownPos = -1

func (list segments) unresolvedPosition(offset int64) logPosition {
	return logPosition{offset: offset, segment: list[max(list.find(offset), 0)].base, pos: unknownPos}
}

// entryPosition is the position, size and base offset of an entry in a segment file, like Kafka's LogOffsetPosition.
type entryPosition struct {
	pos    int64
	size   int
	offset int64
}

// atomicPosition is a seqlock that publishes the three fields together, from one writer at a time to lock-free readers.
// A pointer to an immutable value would be simpler, but would cost an allocation for each append.
//
// A reader that overlaps a store finds count odd or changed, and retries. Gosched lets a preempted writer finish.
type atomicPosition struct {
	count   atomic.Uint64 // odd during a store
	offset  atomic.Int64
	segment atomic.Int64
	pos     atomic.Int64
}

// store publishes a position that is not below the current one.
func (b *atomicPosition) store(m logPosition) {
	if invariants.Enabled && m.offset < b.offset.Load() {
		invariants.Failf("the log end or the high watermark goes back from %d to %d without a truncation",
			b.offset.Load(), m.offset)
	}
	b.reset(m)
}

// reset publishes any position, for a truncation.
func (b *atomicPosition) reset(m logPosition) {
	b.count.Add(1)
	b.offset.Store(m.offset)
	b.segment.Store(m.segment)
	b.pos.Store(m.pos)
	b.count.Add(1)
}

func (b *atomicPosition) load() logPosition {
	for {
		before := b.count.Load()
		m := logPosition{offset: b.offset.Load(), segment: b.segment.Load(), pos: b.pos.Load()}
		if before&1 == 0 && b.count.Load() == before {
			return m
		}
		runtime.Gosched()
	}
}
