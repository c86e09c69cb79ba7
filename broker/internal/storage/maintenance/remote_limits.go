package maintenance

import (
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/schedule"
	"gregor/log"
)

// RemoteLimits is the retention that tiered storage applies to the segments that it has copied.
type RemoteLimits struct {
	log.Retention
	// Apply is false while nothing may expire.
	Apply bool
	// AsOf is the time by which segments expire.
	AsOf time.Time
	// Schedule is gregor.retention.schedule. With one, the other fields are those of its latest run.
	Schedule string
	// KeepFrom is the first offset that a group still needs, or math.MaxInt64. It does not wait for a run.
	KeepFrom int64
}

// RetentionBegun reports whether there has been a check, which log.initial.task.delay.ms postpones.
func (m *Manager) RetentionBegun() bool { return m.retentionBegun.Load() }

// RemoteLimits returns the limits of p when it is at least as late as earliest. The caller keeps last between calls.
// As for local segments, the first call makes up for a missed run, and a new schedule waits for its next one.
func (m *Manager) RemoteLimits(p *replica.Partition, earliest time.Time, last *RemoteLimits) RemoteLimits {
	conf, paused := m.policies.state(p.Topic)
	next := RemoteLimits{Retention: Limits(conf), Apply: true, AsOf: earliest, Schedule: conf.RetentionSchedule}
	next.KeepFrom = firstUnfinished(p, m.holds(p, conf))
	kept := next.Keeping(next.KeepFrom, KeepUnfinished)
	if paused || !m.RetentionBegun() || m.protect(p, conf, kept) != kept {
		return RemoteLimits{}
	}
	if next.Schedule != "" {
		runs, err := schedule.Parse(next.Schedule)
		if err != nil {
			return RemoteLimits{}
		}
		if next.AsOf = runs.Last(earliest); last.Schedule == next.Schedule && !next.AsOf.After(last.AsOf) {
			last.KeepFrom = next.KeepFrom
			return *last
		}
		next.Apply = !next.AsOf.IsZero() && (*last == RemoteLimits{} || last.Schedule == next.Schedule)
	}
	*last = next
	return next
}
