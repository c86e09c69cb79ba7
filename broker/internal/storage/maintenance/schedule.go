package maintenance

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/schedule"
	"gregor/log"
	"gregor/log/logdir"
)

// A run of gregor.retention.schedule does not delete by itself. It releases the segments that retention would delete at
// that moment, and every check from then on may delete those. So a deletion that fails, or waits for an archive, does
// not have to wait for the next run.
//
// Nothing is stored. The first check after a start repeats the latest run as of its time, which makes up for a missed
// one and otherwise finds those segments gone.

// KeepUntilRun is the verdict on a segment that waits for the next run of gregor.retention.schedule.
const KeepUntilRun log.Verdict = "retention_schedule"

// run is the latest scheduled run for one log.
type run struct {
	partition *replica.Partition
	line      string
	schedule  schedule.Schedule
	released  int64     // the offset below which retention may delete
	next      time.Time // zero if there is none
}

// limit returns r restricted to what the run has released. A nil run restricts nothing.
func (u *run) limit(r log.Retention) log.Retention {
	if u == nil {
		return r
	}
	return r.Keeping(u.released, KeepUntilRun)
}

// schedules has the runs of the logs whose topics have a schedule.
type schedules struct {
	count atomic.Int64 // runs since the start, one for each log

	mu   sync.Mutex
	runs map[*log.Log]*run
	// unchecked has the logs that were there at the start and have not been checked since. They may be deleted first.
	unchecked map[weak.Pointer[log.Log]]struct{}
}

func (s *schedules) start(partitions []*logdir.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unchecked = make(map[weak.Pointer[log.Log]]struct{}, len(partitions))
	for _, p := range partitions {
		if l := p.Log(); l != nil {
			s.unchecked[weak.Make(l)] = struct{}{}
		}
	}
}

// at returns the run that is in effect for p at now, without recording it. It is nil if the topic has no schedule.
func (s *schedules) at(ctx context.Context, p *replica.Partition, conf *config.Topic, now time.Time) (*run, error) {
	if conf.RetentionSchedule == "" {
		return nil, nil
	}
	l := p.Log
	s.mu.Lock()
	last := s.runs[l]
	_, restarted := s.unchecked[weak.Make(l)]
	s.mu.Unlock()

	var err error
	u := run{partition: p, line: conf.RetentionSchedule}
	switch {
	case last == nil || last.line != u.line:
		if u.schedule, err = schedule.Parse(u.line); err == nil && restarted {
			u.released, err = releasedAt(ctx, l, Limits(conf), u.schedule.Last(now), now)
		}
	case last.next.IsZero() || now.Before(last.next):
		return last, nil
	default:
		u.schedule = last.schedule
		u.released, err = released(ctx, l, Limits(conf))
	}
	if err != nil {
		return nil, err
	}
	u.next = u.schedule.Next(now)
	return &u, nil
}

// record notes the result of at.
func (s *schedules) record(l *log.Log, u *run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.runs[l]
	_, restarted := s.unchecked[weak.Make(l)]
	if delete(s.unchecked, weak.Make(l)); len(s.unchecked) == 0 {
		s.unchecked = nil
	}
	if u == nil {
		delete(s.runs, l)
		return
	}
	if s.runs == nil {
		s.runs = make(map[*log.Log]*run)
	}
	if restarted || last != nil && last != u && last.line == u.line {
		s.count.Add(1)
	}
	s.runs[l] = u
}

// nextAfter returns the time of the first run after t, or zero. It forgets the partitions that are gone.
func (s *schedules) nextAfter(t time.Time) (next time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for l, u := range s.runs {
		if gone(u.partition) {
			delete(s.runs, l)
		} else if u.next.After(t) && (next.IsZero() || u.next.Before(next)) {
			next = u.next
		}
	}
	return next
}

// ScheduledRuns returns how often a schedule has run retention on a partition since the start.
func (m *Manager) ScheduledRuns() int64 { return m.schedules.count.Load() }

// released returns the offset below which limits delete the segments of l.
func released(ctx context.Context, l *log.Log, limits log.Retention) (offset int64, err error) {
	f, err := l.Forecast(ctx, limits)
	if due := Deletable(f.Segments); len(due) > 0 {
		offset = due[len(due)-1].Next
	}
	return offset, err
}

// releasedAt is what released would have returned at an earlier time. Segments with later records do not count towards
// retention.bytes.
func releasedAt(ctx context.Context, l *log.Log, limits log.Retention, then, now time.Time) (int64, error) {
	if then.IsZero() {
		return 0, nil
	}
	limits.Ms = raised(limits.Ms, now.Sub(then).Milliseconds())
	size := limits.Bytes
	if size < 0 {
		return released(ctx, l, limits)
	}
	// Records that arrive between the two steps would count. Under constant writes the last attempt stands, which
	// releases no more than retention.bytes does now.
	const attempts = 4
	later, err := bytesAfter(ctx, l, then)
	for attempt := 1; err == nil; attempt++ {
		limits.Bytes = raised(size, later)
		offset, errReleased := released(ctx, l, limits)
		counted := later
		later, err = bytesAfter(ctx, l, then)
		if errReleased != nil || later == counted || attempt == attempts {
			return offset, errReleased
		}
	}
	return 0, err
}

// raised adds to a limit of retention, unless that is turned off.
func raised(limit, by int64) int64 {
	if limit < 0 {
		return limit
	}
	return limit + min(by, math.MaxInt64-limit)
}

// bytesAfter returns the size of the segments that have records later than t.
func bytesAfter(ctx context.Context, l *log.Log, t time.Time) (bytes int64, err error) {
	f, err := l.Forecast(ctx, log.Forever())
	for _, s := range f.Segments {
		if s.NewestMs > t.UnixMilli() {
			bytes += s.Bytes
		}
	}
	return bytes, err
}
