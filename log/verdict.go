package log

import "math"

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
)

// Deletes reports whether the segment goes.
func (v Verdict) Deletes() bool {
	return v == DeleteBelowStart || v == DeleteOverBytes || v == DeleteExpired
}

// retaining is one look at the segments of a log, for Retain or Forecast.
type retaining struct {
	log    *Log
	limits Retention
	now    int64
	least  int64 // how late it is at least
	list   *segments
	end    mark
	high   int64
	below  int     // the number of segments below the log start offset
	newer  []int64 // for each segment, the bytes in those after it; nil without a limit on bytes
	local  bool    // the limits are those of the local tier
	gone   int     // the number of segments that go; set by findGone
}

func (l *Log) retaining(r Retention) retaining {
	q := retaining{log: l, limits: r, now: l.now().UnixMilli(), list: l.list.Load(), end: l.end.load()}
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

// judge decides on segment i as if the older ones were gone. Every rule of retention is here, in judgeAge or in
// Retention.keeps. It reads the segment's indexes only if the verdict depends on its age.
func (q *retaining) judge(i int) (SegmentForecast, error) {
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
		return q.judgeAge(list[i], f)
	case q.limits.Bytes >= 0:
		f.Verdict = KeepWithinBytes
	default:
		f.Verdict = KeepUnlimited
	}
	return f, nil
}

// judgeAge completes f by the age of s.
func (q *retaining) judgeAge(s *segment, f SegmentForecast) (_ SegmentForecast, err error) {
	if f.NewestMs, err = s.newestTime(); err != nil {
		return f, err
	}
	if q.local && f.NewestMs > q.now {
		// A timestamp in the future keeps the records, but need not keep them on this disk.
		if f.NewestMs, err = s.writtenMs(); err != nil {
			return f, err
		}
	}
	f.DueMs = later(f.NewestMs, q.limits.Ms)
	switch {
	case q.least > f.DueMs:
		f.Verdict = DeleteExpired
	case f.NewestMs > q.now:
		f.Verdict = KeepFuture
	default:
		f.Verdict = KeepRecent
	}
	return f, nil
}

// later returns the time ms after at, or math.MaxInt64 if that is out of range.
func later(at, ms int64) int64 {
	if ms > 0 && at > math.MaxInt64-ms {
		return math.MaxInt64
	}
	return at + ms
}
