package log

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A log whose oldest records are only in a remote store has two start offsets. StartOffset is that of both tiers, which
// clients see and below which records are deleted everywhere. LocalStart is the first offset on this disk, and differs
// from replica to replica.

// LocalStart is the first offset that Fetch serves. It is never below StartOffset.
func (l *Log) LocalStart() int64 { return l.startIn(*l.list.Load()) }

// startIn returns the first offset that can be read from list.
func (l *Log) startIn(list segments) int64 {
	if l.tierMark.Load() == nil {
		return l.StartOffset()
	}
	return max(l.StartOffset(), list[0].base)
}

// hasRemoteOnly reports whether the log has records that are not on this disk.
func (l *Log) hasRemoteOnly() bool { return l.LocalStart() > l.StartOffset() }

// ExpiredLocally returns the offset below which the closed segments exceed the given local retention; -1 is no limit.
// With roll, an active segment that exceeds it too, or segment.ms, is closed, so that it can be copied.
func (l *Log) ExpiredLocally(ctx context.Context, ms, bytes int64, roll bool) (int64, error) {
	if err := l.writable(); err != nil {
		return 0, err
	}
	q := l.retentionPass(Retention{Ms: ms, Bytes: bytes})
	q.local = true
	if err := q.findGone(ctx); err != nil {
		return 0, fmt.Errorf("local retention of %s: %w", l.Dir(), err)
	}
	if roll = roll && (bytes == 0 || l.oldEnoughToRoll(ms)); !roll {
		q.gone = min(q.gone, len(*q.list)-1)
	}
	closed := q.list.active().base
	below, err := q.start()
	if err != nil {
		return closed, err // if the disk is too full to roll, the sealed segments must still be deleted
	}
	if _, afterMs := l.rollLimits(); roll && q.end.pos > 0 && q.now > afterMs {
		q.gone = len(*q.list)
		_, err = q.start() // rolls; the records of a quiet partition would otherwise not reach the store
	}
	return below, err
}

// oldEnoughToRoll measures the active segment's age by the broker's clock. Records with old timestamps would otherwise
// make a tiny remote segment at every check.
func (l *Log) oldEnoughToRoll(localRetentionMs int64) bool {
	const patience = 5 * time.Minute
	least := min(patience.Milliseconds(), l.cfg.Load().SegmentMs)
	if localRetentionMs >= 0 {
		least = min(least, localRetentionMs)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	age := l.now().UnixMilli() - l.list.Load().active().writer.created
	return age >= least || age < 0 // the clock has been set back
}

// DeleteCopied deletes the closed, committed segments that end at or below the result of copied, and leaves the
// log start where it is. copied is called while the log cannot be truncated, and must not block.
func (l *Log) DeleteCopied(copied func() int64) (count int, bytes int64, err error) {
	l.files.Lock()
	defer l.files.Unlock()
	list := *l.list.Load()
	// A file that is put back below the local start would hide the remote records after it.
	first := list.find(min(copied(), l.HighWatermark(), l.FirstMissing(0)))
	if first <= 0 {
		return 0, 0, l.writable()
	}
	base := list[first].base
	if err := l.syncSealed(); err != nil {
		return 0, 0, err
	}
	if err = l.keepHistory(list, base); errors.Is(err, ErrNoSpace) {
		base = list[1].base // deleting only the oldest seldom needs a write, and frees space
		err = l.keepHistory(list, base)
	}
	if err != nil {
		return 0, 0, err
	}
	gone, err := l.deleteBelow(base)
	for _, s := range gone {
		bytes += s.size.Load()
	}
	l.sweepAll() // the remote store has the records, and a small disk cannot afford the delay
	return len(gone), bytes, err
}

// keepHistory makes the leader epochs and the producer state at base durable, before the batches below are deleted.
func (l *Log) keepHistory(list segments, base int64) error {
	if err := l.saveEpochsBelow(base); err != nil {
		return err
	}
	if err := l.keepStateAt(list, base); err != nil {
		return err
	}
	return l.markOpenAt(base)
}
