package log

import (
	"math"
	"slices"
	"sort"

	"gregor/internal/invariants"
)

// NoLimit lets the high watermark follow the durable end, as it does in a partition with one replica.
const NoLimit = math.MaxInt64

// maxBatchEnds bounds watermarks.ends. Followers that are further behind cost readers one more index lookup.
const maxBatchEnds = 512

// watermarks holds the inputs of the high watermark, which is the smallest of limit, hold and durable. Only truncation
// lowers it. Guarded by flushState.Mutex.
type watermarks struct {
	durable logPosition
	limit   int64
	hold    hold
	leading bool // Lead was called, and Follow has not been since
	// ends are the ends of the newest batches above the high watermark, ascending. Replicas report offsets, but readers
	// need a file position, and looking it up would cost a read. It stays empty while there is no limit.
	ends []logPosition
}

// DurableEnd returns the offset below which records survive a power cut. FlushMessages above 1 gives up that promise,
// and DurableEnd is then the log end offset. A follower must not report more than this to its leader.
func (l *Log) DurableEnd() int64 { return l.durableEnd.Load() }

func (l *Log) durablePosition() logPosition {
	l.flush.Lock()
	defer l.flush.Unlock()
	return l.flush.durable
}

// LimitHighWatermark lets the high watermark of a leader rise to offset and no further. The limit may be lower than
// the previous one, but the high watermark does not fall. It has no effect before Lead or after Follow.
func (l *Log) LimitHighWatermark(offset int64) {
	l.flush.Lock()
	raised := l.flush.leading && l.setLimit(offset)
	l.flush.Unlock()
	if raised {
		l.highRaised()
	}
}

// setLimit reports whether the high watermark rose. flush must be locked.
func (l *Log) setLimit(offset int64) bool {
	l.flush.limit = offset
	l.limited.Store(offset != NoLimit)
	if invariants.Enabled {
		l.assertOrder()
	}
	return l.raiseHigh()
}

// setDurable stores the durable end. flush must be locked.
func (l *Log) setDurable(m logPosition) {
	l.flush.durable = m
	l.durableEnd.Store(m.offset)
}

// raiseDurable moves the durable end forward to m and reports whether the high watermark rose. flush must be locked.
func (l *Log) raiseDurable(m logPosition) bool {
	if m.offset <= l.flush.durable.offset {
		return false
	}
	l.setDurable(m)
	if invariants.Enabled {
		l.assertOrder()
	}
	return l.raiseHigh()
}

// raiseDurableToEnd counts everything written as durable, for FlushMessages above 1. It reads the log end with flush
// locked: a truncation takes that lock after lowering the end, and so corrects a stale value.
func (l *Log) raiseDurableToEnd() {
	l.flush.Lock()
	raised := l.raiseDurable(l.end.load())
	l.flush.Unlock()
	l.durableRaised(raised)
}

// raiseHigh moves the high watermark as far as it may go and reports whether it rose. flush must be locked.
func (l *Log) raiseHigh() bool {
	f := &l.flush
	m, limit := f.durable, f.limit
	if replicated := min(m.offset, limit); replicated > f.hold.offset {
		l.replicatedEnd.Store(max(l.replicatedEnd.Load(), replicated))
		limit = f.hold.offset
	}
	if min(m.offset, limit) <= l.HighWatermark() {
		return false
	}
	passed := f.endsThrough(min(m.offset, limit))
	switch {
	case m.offset <= limit:
	case passed > 0 && f.ends[passed-1].offset == limit:
		m = f.ends[passed-1]
	default:
		m = l.list.Load().unresolvedPosition(limit)
	}
	f.ends = slices.Delete(f.ends, 0, passed)
	if invariants.Enabled {
		l.assertHighRises(m)
	}
	l.high.store(m)
	if invariants.Enabled {
		l.assertOrder()
	}
	if (f.limit != NoLimit || l.cfg.Load().Mirror) && f.source != nil && f.source.committer.HighWatermarkMoved != nil {
		f.source.committer.HighWatermarkMoved()
	}
	return true
}

// endsThrough returns how many of the batch ends are at or below offset.
func (w *watermarks) endsThrough(offset int64) int {
	return sort.Search(len(w.ends), func(i int) bool { return w.ends[i].offset > offset })
}

// noteBatchEnd remembers where a batch ends, if the high watermark may stop there. Log.mu must be held.
func (l *Log) noteBatchEnd(m logPosition) {
	if !l.limited.Load() {
		return
	}
	f := &l.flush
	f.Lock()
	if len(f.ends) == maxBatchEnds {
		f.ends = slices.Delete(f.ends, 0, maxBatchEnds/2)
	}
	f.ends = append(f.ends, m)
	f.Unlock()
}

// durableRaised wakes the waiters after raiseDurable. high reports whether the high watermark rose. No lock is held.
func (l *Log) durableRaised(high bool) {
	if high {
		l.highRaised()
	}
	l.waiters.wake(atDurable, l.DurableEnd())
}

// highRaised moves the last stable offset and wakes the waiters. Log.mu and flush must not be held.
func (l *Log) highRaised() {
	l.advanceLastStable()
	l.waiters.wake(atHigh, l.HighWatermark())
	l.waiters.wake(atStable, l.LastStable())
}
