package log

import (
	"context"
	"fmt"
	"math"
	"slices"
)

// Forecast reports what Retain would do with the same limits, and deletes nothing. The first call after Open reads the
// ends of the indexes of every segment. Unlike Retain, it trusts a time index that passes this check, so after a crash
// Retain may find newer records in a segment and keep it.
func (l *Log) Forecast(ctx context.Context, r Retention) (Forecast, error) {
	for {
		if err := l.writable(); err != nil {
			return Forecast{}, err
		}
		deleted := l.deletedSegments() // first, so that no segment is in both lists
		q := l.retentionPass(r)
		segments, err := q.forecast(ctx)
		if err == nil {
			f := Forecast{Segments: segments, Deleted: deleted}
			f.RollBytes, f.RollAfterMs = l.rollLimits()
			return f, nil
		}
		if ctx.Err() != nil || !l.changedSince(q.list) {
			return Forecast{}, fmt.Errorf("retention of %s: %w", l.Dir(), err)
		}
	}
}

// Forecast is what retention would do to a log now, and what it will do later if nothing is appended. Times are in
// milliseconds since the epoch, and math.MaxInt64 means never.
type Forecast struct {
	Segments []SegmentForecast // the oldest first; the last is the active one
	Deleted  []DeletedSegment  // no longer in the log, but still on the disk

	// The active segment rolls when a batch arrives that is larger than RollBytes or dated after RollAfterMs. If the
	// segment has no timestamps, the clock is used instead. An empty segment does not roll.
	RollBytes, RollAfterMs int64
}

// SegmentForecast is the verdict of retention on one segment.
type SegmentForecast struct {
	Base, Next int64 // its first offset, and that of the next segment or record
	Bytes      int64
	NewestMs   int64 // its largest timestamp, or the time of its file if it has none; -1 if it is empty
	Verdict    Verdict
	// DueMs is the time after which Retention.Ms deletes it. It is only known once the high watermark has passed it.
	DueMs int64
	// BytesToGo is how much the newer segments have to grow until Retention.Bytes, if set, deletes it.
	BytesToGo int64
	// Behind is the base offset of the segment that it waits for, if the verdict is KeepBehindOlder.
	Behind int64
}

// DeletedSegment is a segment whose disk space is not free yet.
type DeletedSegment struct {
	Base, Bytes int64
	RemoveMs    int64 // when file.delete.delay.ms ends
	Read        bool  // a reader has the file open, and keeps its space in use even after it is removed
}

func (q *retentionPass) forecast(ctx context.Context) ([]SegmentForecast, error) {
	all := make([]SegmentForecast, len(*q.list))
	var longest *SegmentForecast // the segment that retention.ms keeps the longest so far
	for i, s := range *q.list {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		f, err := q.evaluate(i)
		if err == nil && f.NewestMs == noTime && f.Bytes > 0 {
			f.NewestMs, err = s.largestTimestamp()
		}
		if err != nil {
			return nil, err
		}
		byAge := f.Verdict == DeleteExpired || f.Verdict == KeepRecent || f.Verdict == KeepFuture
		switch {
		case byAge && longest != nil && f.DueMs < longest.DueMs:
			f.Verdict, f.DueMs, f.Behind = KeepBehindOlder, longest.DueMs, longest.Base
		case byAge && !f.Verdict.Deletes():
			longest = &all[i]
		case q.limits.keeps(f):
			f.Verdict = q.limits.keepFor
		}
		all[i] = f
	}
	gone := q.below
	for gone < len(all) && all[gone].Verdict.Deletes() {
		gone++
	}
	deletable, err := q.deletable(gone)
	if err != nil {
		deletable = gone // they may go as soon as the disk reads again, and Retain reports the error
	}
	for i := deletable; i < gone; i++ {
		all[i].Verdict, all[i].DueMs = KeepSkipped, math.MaxInt64
	}
	return all, nil
}

// rollLimits returns the size and the time above which a batch rolls the active segment.
func (l *Log) rollLimits() (bytes, afterMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	cfg, s := l.cfg.Load(), l.list.Load().active()
	switch size := s.size.Load(); {
	case size == 0:
		return cfg.SegmentBytes, math.MaxInt64
	case s.ended(cfg):
		return 0, s.writer.rollsAfter(cfg)
	default:
		return max(cfg.SegmentBytes-size, 0), s.writer.rollsAfter(cfg)
	}
}

func (l *Log) deletedSegments() (deleted []DeletedSegment) {
	l.files.Lock()
	defer l.files.Unlock()
	now := l.now()
	for _, d := range l.discards.lingering {
		if read := d.read(); read || d.due.After(now) {
			deleted = append(deleted, DeletedSegment{d.segment.base, d.segment.size.Load(), d.due.UnixMilli(), read})
		}
	}
	return deleted
}

// LastWrite returns when a leader last appended to the log, in Unix milliseconds, or -1 if that is not known. For
// records that a follower has copied later, it is known only if their timestamps are recent. Until the first append, it
// goes by the newest file with records that Open has found.
func (l *Log) LastWrite() int64 { return l.lastWrite.Load() }

// copySlackMs is how much later than its newest record a file may be written without being taken for a later copy.
const copySlackMs = 60_000

// lastWrite returns the time of the newest file with records. In a cluster that may be the time of a copy, so there it
// counts only if the timestamps of the records agree.
func (list segments) lastWrite(inCluster bool) int64 {
	for _, s := range slices.Backward(list) {
		if s.size.Load() == 0 {
			continue
		}
		at, err := s.modified()
		if err == nil && !inCluster {
			return at
		}
		if newest := s.maxTime.Load(); err == nil && newest >= at-copySlackMs {
			return min(at, newest)
		}
		break
	}
	return noTime
}
