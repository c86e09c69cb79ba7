package maintenance

import (
	"context"
	"errors"
	"syscall"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/replica"
	"gregor/log"
)

// Retention deletes whole segments of topics with delete in cleanup.policy. All partitions are checked every
// log.retention.check.interval.ms, and at once when a configuration changes. A check first advances the log start
// offsets in memory, then writes them to their checkpoint in one go, and then renames the segment files to .deleted.
// The files are removed after file.delete.delay.ms.

// Producers wait for the same disk, so after rolling or deleting segments of a partition, retention pauses for
// pauseFactor times as long as that took, within these bounds.
const (
	pauseFactor = 4
	minPause    = 2 * time.Millisecond
	maxPause    = 100 * time.Millisecond
)

// runRetention deletes old segments until ctx ends.
func (m *Manager) runRetention(ctx context.Context) {
	every := m.settings().RetentionCheckInterval
	check := time.Now().Add(m.settings().FirstRetentionCheck)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		wait := max(time.Until(check), 0)
		if next := m.sweep(ctx); !next.IsZero() {
			wait = min(wait, max(next.Sub(m.now()), time.Second))
		}
		timer.Reset(wait)
		select {
		case <-ctx.Done():
			return
		case <-m.retentionDue:
			check = time.Now()
		case <-timer.C:
		}
		if !time.Now().Before(check) {
			m.retain(ctx)
			check = time.Now().Add(every)
		}
	}
}

// retention returns the limits of a topic.
func retention(t *config.Topic) log.Retention {
	if !t.CleanupPolicy.Delete {
		return log.Forever()
	}
	return log.Retention{Ms: t.RetentionMs, Bytes: t.RetentionBytes}
}

// retain checks all partitions once.
func (m *Manager) retain(ctx context.Context) {
	var due []*replica.Partition
	forEachLog(ctx, m.catalog, func(p *replica.Partition) {
		began := time.Now()
		found, err := p.Log.Retain(ctx, retention(p.Topic.Config()))
		m.logRetentionError(p, err)
		if found {
			due = append(due, p)
			pause(ctx, time.Since(began))
		}
	})
	if len(due) == 0 || ctx.Err() != nil {
		return
	}
	start := time.Now()
	if err := m.dirs.CheckpointStarts(); err != nil {
		if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
			m.logger.Warn("old segments stay: the log start offsets cannot be written", "error", err)
			return
		}
		// Only deleting frees disk space. After a crash, the logs start at their first remaining segments.
		m.logger.Warn("disk is full: old segments are deleted before the log start offsets are written", "error", err)
	}
	for _, p := range due {
		began := time.Now()
		m.logRetentionError(p, p.Log.DeleteBelowStart())
		if !pause(ctx, time.Since(began)) {
			return
		}
	}
	m.logger.Info("old segments are deleted", "partitions", len(due), "took", time.Since(start))
}

// pause waits after work that took d. It reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(min(max(pauseFactor*d, minPause), maxPause))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// logRetentionError logs a failure, unless the log has reported it or the topic or broker is going away.
func (m *Manager) logRetentionError(p *replica.Partition, err error) {
	if err == nil || errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrOffline) || errors.Is(err, context.Canceled) {
		return
	}
	if m.retentionAlarm.Allow() {
		m.logger.Error("old segments of a partition cannot be deleted",
			"topic", p.Topic.Name, "partition", p.Index, "error", err)
	}
}

// sweep removes the files of deleted segments whose delay has passed, and returns when the next ones are due.
func (m *Manager) sweep(ctx context.Context) (next time.Time) {
	forEachLog(ctx, m.catalog, func(p *replica.Partition) {
		if due := p.Log.Sweep(); !due.IsZero() && (next.IsZero() || due.Before(next)) {
			next = due
		}
	})
	return next
}
