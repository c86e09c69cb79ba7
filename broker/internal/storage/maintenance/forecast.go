package maintenance

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// Forecast is what retention and compaction are going to do with one replica.
type Forecast struct {
	log.Forecast
	Config *config.Topic // that the forecast is based on
	// Paused reports that nothing is deleted or compacted for now; see SetPaused. The rest is what happens afterwards.
	Paused     bool
	NextCheck  time.Time   // of retention; in the past while a check runs
	NextRun    time.Time   // of gregor.retention.schedule; zero without one
	Disk       config.Disk // the watermarks; zero unless they may delete segments of this topic
	Failure    error       // why the last check could not delete segments
	Compaction *Compaction // nil unless the topic is compacted
	Holds      []Hold      // of gregor.retention.groups

	overdue []log.SegmentForecast // beyond the retention, and kept for a group
}

// Deletable returns the oldest segments of a forecast, up to the first that retention keeps.
func Deletable(segments []log.SegmentForecast) []log.SegmentForecast {
	if kept := slices.IndexFunc(segments, func(s log.SegmentForecast) bool { return !s.Verdict.Deletes() }); kept >= 0 {
		return segments[:kept]
	}
	return segments
}

// CompactionState is what the cleaner does with a log.
type CompactionState string

// The states of a log in a compacted topic.
const (
	CompactionIdle     CompactionState = "idle"     // no dirty segment may be compacted
	CompactionWaiting  CompactionState = "waiting"  // the dirty ratio is not above min.cleanable.dirty.ratio
	CompactionDirty    CompactionState = "dirty"    // the dirty ratio is above it
	CompactionOverdue  CompactionState = "overdue"  // a record has waited for max.compaction.lag.ms
	CompactionRunning  CompactionState = "running"  // a worker is compacting the log
	CompactionFailed   CompactionState = "failed"   // the last round failed, and will be tried again
	CompactionDamaged  CompactionState = "damaged"  // the log is corrupt, and is skipped until it is repaired
	CompactionDisabled CompactionState = "disabled" // log.cleaner.enable is false
)

// Due reports whether the next free worker may take the log.
func (s CompactionState) Due() bool { return s == CompactionDirty || s == CompactionOverdue }

// Compaction is the cleaner's view of a log.
type Compaction struct {
	log.Cleanable
	State   CompactionState
	Failure error // set if State is CompactionFailed or CompactionDamaged
	// StableEnd is what End would be without min.compaction.lag.ms. The segments from there on are held back by the
	// last stable offset, or are the active one.
	StableEnd int64
	// OverdueAfterMs is when max.compaction.lag.ms forces a compaction, or math.MaxInt64.
	OverdueAfterMs int64
}

// Forecast tells what will happen to the log of p, which must have one. It changes nothing, but may read from disk.
func (m *Manager) Forecast(ctx context.Context, p *replica.Partition) (f Forecast, err error) {
	f.Config, f.Paused = m.policies.state(p.Topic)
	f.NextCheck, f.Failure = m.checks.state(p)
	latest, err := m.schedules.at(ctx, p, f.Config, m.now())
	if err != nil {
		return Forecast{}, err
	}
	if latest != nil {
		f.NextRun = latest.next
	}
	if expendable(p.Topic, f.Config) {
		f.Disk = m.settings().Disk
	}
	holds := m.holds(p, f.Config)
	limits := latest.limit(m.protect(p, f.Config, Limits(f.Config)))
	if hasRemoteOnly(p) {
		limits = limits.Keeping(0, KeepBehindRemote)
	}
	if limits.Bytes < 0 { // a limit on bytes does not wait for the leader
		limits = behindLeader(p, limits)
	}
	if f.Forecast, err = p.Log.Forecast(ctx, limits); err != nil {
		return Forecast{}, err
	}
	if f.Config.Mirror == "" {
		f.addHolds(p, holds)
	}
	markKept(f.Segments, p.FirstUndelivered(), KeepUndelivered)
	if f.Config.CleanupPolicy.Compact {
		f.Compaction = m.cleaner.forecast(p, f.Config)
	}
	return f, nil
}

func (c *cleaner) forecast(p *replica.Partition, conf *config.Topic) *Compaction {
	_, before := c.stateOf(p)
	f := c.measure(p, conf)
	s, after := c.stateOf(p)
	for after != before && !s.busy { // a compaction may have ended meanwhile, and been seen half done
		before, f = after, c.measure(p, conf)
		s, after = c.stateOf(p)
	}
	switch {
	case !c.settings().Cleaner.Enable:
		f.State, f.Failure = CompactionDisabled, nil
	case s.damage != nil:
		f.State, f.Failure = CompactionDamaged, s.damage
	case s.failure != nil:
		f.State, f.Failure = CompactionFailed, s.failure
	case s.busy:
		f.State, f.Failure = CompactionRunning, nil
	}
	return f
}

func (c *cleaner) measure(p *replica.Partition, conf *config.Topic) *Compaction {
	f := &Compaction{OverdueAfterMs: math.MaxInt64}
	if f.Cleanable, f.State, f.Failure = c.examine(p, conf); f.Failure == nil {
		f.StableEnd, f.OverdueAfterMs = f.End, overdueAfter(f.Cleanable, conf)
		if withoutLag, err := p.Log.Cleanable(0, false); err == nil {
			f.StableEnd = withoutLag.End
		}
	}
	return f
}

func (c *cleaner) stateOf(p *replica.Partition) (s cleaningState, releases int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.partitions[p], c.releases
}

// checks is what forecasts need to know about the retention checks.
type checks struct {
	mu       sync.Mutex
	next     time.Time
	failures map[*replica.Partition]error // of the last check
}

func (c *checks) plan(next time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = next
}

func (c *checks) finish(failures map[*replica.Partition]error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = failures
}

// failed reports whether the last check had failures, which a new configuration may have cured.
func (c *checks) failed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.failures) > 0
}

func (c *checks) state(p *replica.Partition) (next time.Time, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.next, c.failures[p]
}
