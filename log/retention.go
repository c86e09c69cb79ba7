package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"gregor/log/vfs"
)

// Retention is how much of a log is kept (cleanup.policy with delete). -1 is no limit.
type Retention struct {
	Ms    int64 // retention.ms: a segment goes when its newest record is older
	Bytes int64 // retention.bytes: segments go, the oldest first, while the log without them has as many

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

// Retain moves the log start offset past the oldest segments that need not be kept, as Apache Kafka does: first by size, then by time, never above
// the high watermark. If all are to go, a new segment is begun. due says that DeleteBelowStart has something to delete; the caller writes
// the log start to its checkpoint before that.
//
// The age of a segment is that of its largest timestamp; it is read again from the batches, as far as the time index does not prove it, before a segment goes for it.
// A segment without any timestamp has the age of its file. A timestamp in the future keeps its segment.
// A segment with nothing but a million or more skipped offsets goes only with the next record.
//
// It waits for no sync and lets no append wait, but for the time of a roll. ctx ends the reading of batches.
func (l *Log) Retain(ctx context.Context, r Retention) (due bool, err error) {
	if err := l.writable(); err != nil {
		return false, err
	}
	q := l.retaining(r)
	if l.startIn(*q.list) > l.StartOffset() {
		return l.undeleted(), nil // the older records in the remote store have to expire first
	}
	below := q.below
	failure := q.findGone(ctx)
	if failure != nil {
		failure = fmt.Errorf("retention of %s: %w", l.Dir(), failure)
		if _, damaged := errors.AsType[*CorruptError](failure); !damaged { // else the segments before it still go
			return below > 0, failure
		}
	}
	if q.gone = q.spareSkipped(q.gone); q.gone == below {
		return below > 0 || l.undeleted(), failure
	}
	start, err := q.start()
	if err == nil {
		err = l.MoveStart(start)
	}
	return err == nil, cmp.Or(err, failure)
}

// undeleted says that a deletion that failed is to be tried again.
func (l *Log) undeleted() bool {
	l.files.Lock()
	defer l.files.Unlock()
	return len(l.discards.segments) > 0
}

// findGone counts the segments that go: the oldest ones, up to the first that is kept.
func (q *retaining) findGone(ctx context.Context) error {
	for q.gone = q.below; q.gone < len(*q.list); q.gone++ {
		s := (*q.list)[q.gone]
		f, err := q.judge(q.gone)
		if err == nil && q.limits.keeps(f) {
			return nil
		}
		if err == nil && f.Verdict == DeleteExpired {
			if err = s.proveNewest(ctx); err == nil {
				f, err = q.judge(q.gone)
			}
		}
		if errors.Is(err, fs.ErrNotExist) && q.log.changedSince(q.list) {
			return nil // it was deleted meanwhile
		}
		if f.Verdict == KeepFuture {
			q.log.tellFuture(s, f.NewestMs)
		}
		if err != nil || !f.Verdict.Deletes() {
			return err
		}
	}
	return nil
}

// start is the log start offset that leaves out the segments that go. If that is all of them, the active one is rolled: unless something was
// appended since it was looked at, in which case it stays.
func (q *retaining) start() (int64, error) {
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

// newestTime is the time from which the age of s is counted.
func (s *segment) newestTime() (int64, error) {
	if err := s.ensure(); err != nil {
		return 0, err
	}
	if newest := s.maxTime.Load(); newest >= 0 {
		return newest, nil
	}
	return s.writtenMs()
}

// fileTime is when s was written last: only for segments without timestamps. What was recovered after an unclean stop is not taken to be
// older than that: its time may not have reached the disk.
func (s *segment) fileTime() (int64, error) {
	info, err := s.log.fs.Stat(s.path(logExt))
	if err != nil {
		return 0, err
	}
	return max(info.ModTime().UnixMilli(), s.recovered), nil
}

// proveNewest reads the batches that come after the one with the largest timestamp, as the time index has it. An index that was cut short by a
// crash ends with an entry that is right, and says nothing of newer batches.
func (s *segment) proveNewest(ctx context.Context) error {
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
	err = s.scan(from, mark{offset: math.MaxInt64}, func(scan *scanner, _ vfs.File) (bool, error) {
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
	return s.rebuild()
}

// tellFuture says once that a log has a timestamp that time retention will wait for.
func (l *Log) tellFuture(s *segment, newest int64) {
	if l.warnedFutureTimestamp.CompareAndSwap(false, true) {
		l.logger.Warn("segment has a timestamp in the future, and stays until retention.ms after it", "file", s.path(logExt), "timestamp", newest)
	}
}
