package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/skipped"
	"gregor/log/vfs"
)

// Retain moves the log start offset past the oldest segments that exceed r, as Apache Kafka does: first by size, then
// by time, and never above the high watermark. If every segment exceeds r, it rolls a new one. due reports whether
// DeleteBelowStart has work to do; the caller checkpoints the log start offset first.
//
// A segment's age is that of its largest timestamp, so a timestamp in the future keeps it. Before a segment expires,
// the batches that its time index does not cover are read; ctx cancels that. A segment without timestamps has the age
// of its file. The new start is subject to skipped.Ranges.StartFor.
//
// Retain waits for no sync, and blocks appends only during a roll.
func (l *Log) Retain(ctx context.Context, r Retention) (due bool, err error) {
	if err := l.writable(); err != nil {
		return false, err
	}
	for {
		truncations := l.truncations.Load()
		due, err = l.retainOnce(ctx, r, truncations)
		// A truncation outdates the decision of a pass, and can make its reads fail.
		if l.truncations.Load() == truncations || ctx.Err() != nil {
			return due, err
		}
	}
}

// retainOnce is one pass of Retain over a log that has had that many truncations.
func (l *Log) retainOnce(ctx context.Context, r Retention, truncations int64) (due bool, err error) {
	q := l.retentionPass(r)
	if l.startIn(*q.list) > l.StartOffset() {
		return l.undeleted(), nil // the older records in the remote store have to expire first
	}
	below := q.below
	failure := q.findGone(ctx)
	if failure != nil {
		failure = fmt.Errorf("retention of %s: %w", l.Dir(), failure)
		if _, damaged := errors.AsType[*CorruptError](failure); !damaged { // older segments are still deleted
			return below > 0, failure
		}
	}
	if q.gone, err = q.deletable(q.gone); err != nil {
		return below > 0, fmt.Errorf("retention of %s: %w", l.Dir(), err)
	}
	if q.gone == below {
		return below > 0 || l.undeleted(), failure
	}
	start, err := q.start()
	if err == nil {
		if invariants.Enabled {
			q.assertRetention(start)
		}
		err = l.moveStartUnlessTruncated(start, truncations)
	}
	return err == nil, cmp.Or(err, failure)
}

// moveStartUnlessTruncated is MoveStart for an offset that was chosen when the log had had that many truncations. After
// another one, it may lie beyond the log end or among new records, and the start stays.
func (l *Log) moveStartUnlessTruncated(offset, truncations int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.truncations.Load() != truncations {
		return nil
	}
	return l.moveStart(offset)
}

// Retention limits how much of a log is kept when cleanup.policy includes delete. -1 means no limit.
type Retention struct {
	Ms    int64 // retention.ms: a segment is deleted when its newest record is older
	Bytes int64 // retention.bytes: the oldest segments are deleted while the rest still has this size

	keepFrom int64
	keepFor  Verdict // empty unless Keeping was called
}

// Keeping returns r with one more limit, which overrides Ms and Bytes: a segment with an offset at or above from
// stays, and Forecast reports reason as its verdict. Of several such limits the lowest counts, and of equal ones the
// first. Segments below the log start offset are deleted all the same.
func (r Retention) Keeping(from int64, reason Verdict) Retention {
	if r.keepFor == "" || from < r.keepFrom {
		r.keepFrom, r.keepFor = from, cmp.Or(reason, "kept")
	}
	return r
}

// keeps reports whether a limit set by Keeping saves a segment that would be deleted.
func (r Retention) keeps(f SegmentForecast) bool {
	return r.keepFor != "" && f.Next > r.keepFrom && f.Verdict.Deletes() && f.Verdict != DeleteBelowStart
}

// Forever keeps everything above the log start offset.
func Forever() Retention { return Retention{Ms: -1, Bytes: -1} }

// undeleted reports whether a failed deletion has to be retried.
func (l *Log) undeleted() bool {
	l.files.Lock()
	defer l.files.Unlock()
	return len(l.discards.segments) > 0
}

// findGone sets q.gone to the number of segments before the first one that is kept.
func (q *retentionPass) findGone(ctx context.Context) error {
	for q.gone = q.below; q.gone < len(*q.list); q.gone++ {
		s := (*q.list)[q.gone]
		f, err := q.evaluate(q.gone)
		if err == nil && q.limits.keeps(f) {
			return nil
		}
		if err == nil && f.Verdict == DeleteExpired {
			if err = s.verifyMaxTimestamp(ctx); err == nil {
				f, err = q.evaluate(q.gone)
			}
		}
		if errors.Is(err, fs.ErrNotExist) && q.log.changedSince(q.list) {
			return nil // it was deleted meanwhile
		}
		if f.Verdict == KeepFuture {
			q.log.warnFutureTimestamp(s, f.NewestMs)
		}
		if err != nil || !f.Verdict.Deletes() {
			return err
		}
	}
	return nil
}

// start returns the log start offset that excludes the first q.gone segments. If that is all of them, it rolls the
// active segment, or keeps it if it has been appended to since the pass began.
func (q *retentionPass) start() (int64, error) {
	l := q.log
	if q.gone < len(*q.list) {
		return (*q.list)[q.gone].base, nil
	}
	defer l.keepFileLimit()
	l.mu.Lock()
	defer l.mu.Unlock()
	active := (*q.list)[q.gone-1]
	if err := l.writable(); err != nil {
		return 0, err
	}
	if l.list.Load() != q.list || l.end.load() != q.end {
		return active.base, nil
	}
	s, err := l.roll(active)
	if err != nil {
		return 0, err
	}
	return s.base, nil
}

// largestTimestamp returns the time from which the age of s is counted.
func (s *segment) largestTimestamp() (int64, error) {
	if err := s.loadIndexes(); err != nil {
		return 0, err
	}
	if newest := s.maxTime.Load(); newest >= 0 {
		return newest, nil
	}
	return s.writtenMs()
}

// verifyMaxTimestamp scans the batches after the last entry of the time index, and rebuilds the indexes if one is
// newer. A time index that a crash has shortened ends with a valid entry, so loadIndexes may accept it.
func (s *segment) verifyMaxTimestamp(ctx context.Context) error {
	from := s.base
	newest, err := s.times.floor(math.MaxInt64)
	if err != nil {
		return err
	}
	if newest.number >= 0 {
		_, relative := timeEntry(newest.entry[:])
		from += relative
	}
	wrong := false
	err = s.scan(from, logPosition{offset: math.MaxInt64}, func(scan *scanner, _ vfs.File) (bool, error) {
		wrong = scan.entry.MaxTimestamp > s.maxTime.Load()
		return !wrong, ctx.Err()
	})
	if err != nil || !wrong {
		return err
	}
	s.loadMu.Lock()
	defer s.loadMu.Unlock()
	if s.discarded {
		return fs.ErrNotExist
	}
	s.log.logger.Warn("time index lacks the newest batches, rebuilding the indexes of a segment", "file", s.path(timeExt))
	return s.rebuildIndexes()
}

func (l *Log) warnFutureTimestamp(s *segment, newest int64) {
	if l.warnedFutureTimestamp.CompareAndSwap(false, true) {
		l.logger.Warn("segment has a timestamp in the future, and stays until retention.ms after it", "file", s.path(logExt), "timestamp", newest)
	}
}

// Verdict is the reason why retention deletes or keeps a segment.
type Verdict string

// The verdicts of retention.
const (
	DeleteBelowStart Verdict = "below_log_start"      // all of its records are below the log start offset
	DeleteOverBytes  Verdict = "over_retention_bytes" // the newer segments alone reach Retention.Bytes
	DeleteExpired    Verdict = "expired"              // its newest record is older than Retention.Ms

	KeepEmpty       Verdict = "empty"                  // it is the active segment and has no records
	KeepUncommitted Verdict = "high_watermark"         // the high watermark has not passed it
	KeepFuture      Verdict = "future_timestamp"       // its newest record is dated in the future
	KeepRecent      Verdict = "within_retention_ms"    // its newest record is not older than Retention.Ms
	KeepWithinBytes Verdict = "within_retention_bytes" // only Retention.Bytes is set, and has not been reached
	KeepUnlimited   Verdict = "unlimited"              // no limit is set
	KeepBehindOlder Verdict = "older_segment"          // an older segment is kept for longer, and a log has no holes
	KeepSkipped     Verdict = "skipped_offsets"        // it has only skipped offsets
)

// Deletes reports whether the segment is to be deleted.
func (v Verdict) Deletes() bool {
	return v == DeleteBelowStart || v == DeleteOverBytes || v == DeleteExpired
}

// retentionPass is one evaluation of a log's segments, for Retain or Forecast.
type retentionPass struct {
	log    *Log
	limits Retention
	now    int64
	least  int64 // see earliestMs
	list   *segments
	end    logPosition
	high   int64
	below  int     // the number of segments below the log start offset
	newer  []int64 // for each segment, the bytes in those after it; nil without a limit on bytes
	local  bool    // the limits are those of the local tier
	gone   int     // the number of segments to delete; set by findGone
}

func (l *Log) retentionPass(r Retention) retentionPass {
	q := retentionPass{log: l, limits: r, now: l.now().UnixMilli(), list: l.list.Load(), end: l.end.load()}
	q.least = l.earliestMs()
	q.below, q.high = max(q.list.find(l.StartOffset()), 0), l.HighWatermark()
	if list := *q.list; r.Bytes >= 0 {
		q.newer = make([]int64, len(list))
		for i := len(list) - 2; i >= 0; i-- {
			q.newer[i] = q.newer[i+1] + list[i+1].size.Load()
		}
	}
	return q
}

// evaluate returns the verdict on segment i as if the older ones were deleted. Every rule of retention is here, in
// evaluateAge or in Retention.keeps. It reads the segment's indexes only if the verdict depends on its age.
func (q *retentionPass) evaluate(i int) (SegmentForecast, error) {
	list := *q.list
	f := SegmentForecast{
		Base: list[i].base, Next: q.end.offset, Bytes: list[i].size.Load(), NewestMs: noTime, DueMs: math.MaxInt64,
	}
	active := i == len(list)-1
	if !active {
		f.Next = list[i+1].base
	}
	if q.limits.Bytes >= 0 {
		f.BytesToGo = max(q.limits.Bytes-q.newer[i], 0)
	}
	switch {
	case i < q.below:
		f.Verdict = DeleteBelowStart
	case active && f.Bytes == 0:
		f.Verdict = KeepEmpty
	case f.Next > q.high:
		f.Verdict = KeepUncommitted
	case q.limits.Bytes >= 0 && f.BytesToGo == 0:
		f.Verdict = DeleteOverBytes
	case q.limits.Ms >= 0:
		return q.evaluateAge(list[i], f)
	case q.limits.Bytes >= 0:
		f.Verdict = KeepWithinBytes
	default:
		f.Verdict = KeepUnlimited
	}
	return f, nil
}

func (q *retentionPass) evaluateAge(s *segment, f SegmentForecast) (_ SegmentForecast, err error) {
	if f.NewestMs, err = s.largestTimestamp(); err != nil {
		return f, err
	}
	if q.local && q.inFuture(f.NewestMs) {
		// A timestamp in the future keeps the records, but need not keep them on this disk.
		if f.NewestMs, err = s.writtenMs(); err != nil {
			return f, err
		}
	}
	f.DueMs = later(f.NewestMs, q.limits.Ms)
	switch {
	case q.least > f.DueMs:
		f.Verdict = DeleteExpired
	case q.inFuture(f.NewestMs):
		f.Verdict = KeepFuture
	default:
		f.Verdict = KeepRecent
	}
	return f, nil
}

// inFuture reads the clock again, because a record that was appended during the pass is newer than q.now.
func (q *retentionPass) inFuture(ms int64) bool { return ms > q.now && ms > q.log.now().UnixMilli() }

// skipsOffsets reports whether e begins a range of skipped offsets.
func skipsOffsets(e *batch.Entry) bool {
	return e.Size == batch.HeaderSize && e.MaxTimestamp == noTime && e.LastOffset-e.BaseOffset+1 >= skipped.MinOffsets
}

// deletable returns how many segments lie below the log start once the records of the first n are deleted.
func (q *retentionPass) deletable(n int) (int, error) {
	if n <= q.below {
		return n, nil
	}
	next := q.end.offset
	if n < len(*q.list) {
		next = (*q.list)[n].base
	}
	start, err := q.log.StartFor(next)
	if err != nil {
		return 0, err
	}
	if start < next {
		return max(q.list.find(start), q.below), nil
	}
	return n, nil
}
