package maintenance

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// expendable reports whether segments of a topic may be deleted to free disk space. A compacted topic is somebody's
// state, even if it also has a retention. A topic that is being restored has the oldest records of all, and its restore
// would report success without them. A tiered topic gives up only its copied segments: a log has no holes, so
// deleting another would also delete all that is in the remote store.
func expendable(t *replica.Topic, conf *config.Topic) bool {
	return !t.Internal && conf.CleanupPolicy.Delete && !conf.CleanupPolicy.Compact && !conf.Restoring &&
		!conf.RemoteStorageEnable
}

// earlyLimits returns the retention that deletes all of p that may go to free disk space. It ignores the schedule.
func (m *Manager) earlyLimits(p *replica.Partition, keepMs int64) (_ log.Retention, ok bool) {
	conf := m.policies.of(p.Topic)
	if !expendable(p.Topic, conf) || hasRemoteOnly(p) {
		return log.Forever(), false
	}
	return m.protect(p, conf, log.Retention{Ms: keepMs, Bytes: -1}), true
}

// Expendable returns the oldest segments of p that may be deleted before their retention ends: closed segments without
// a record younger than keepMs that no Keeper holds, if the topic is expendable at all.
func (m *Manager) Expendable(ctx context.Context, p *replica.Partition, keepMs int64) ([]log.SegmentForecast, error) {
	limits, ok := m.earlyLimits(p, keepMs)
	if !ok {
		return nil, nil
	}
	f, err := p.Log.Forecast(ctx, limits)
	if err != nil {
		return nil, err
	}
	return Deletable(f.Segments[:len(f.Segments)-1]), nil
}

// The longest waits of FinishDeletions. The disk keeps filling meanwhile.
const retentionPatience, trimPatience = 10 * time.Second, time.Minute

// FinishDeletions frees the space of records that have expired or were trimmed, without waiting for the next check or
// visit. It comes before DeleteEarly, so that no record is given up for that space. needed is the space that
// DeleteEarly would free. It asks urgent every second, and waits no longer once that reports true.
func (m *Manager) FinishDeletions(
	ctx context.Context, partitions []*replica.Partition, needed int64, urgent func() bool,
) {
	if !m.postponed() {
		m.checkNow.await(ctx, retentionPatience, urgent)
	}
	if m.hurryTrims(partitions, needed) {
		m.trims.visitNow.await(ctx, trimPatience, urgent)
	}
}

// Deletion is what was deleted from one partition.
type Deletion struct {
	Segments int
	Bytes    int64
}

// DeleteEarly deletes the segments of each partition below the given offset, as far as they are still expendable. It
// logs each deletion with the reason. It must not be called before Start.
func (m *Manager) DeleteEarly(
	ctx context.Context, below map[*replica.Partition]int64, keepMs int64, reason string,
) (done []Deletion) {
	if len(below) > 0 {
		m.groups.Refresh(ctx)
	}
	defer m.sweepDue.notify()
	m.outsideCheck(func(failures map[*replica.Partition]error) {
		began := time.Now()
		var due []expiry
		for p, offset := range below {
			done := m.Announce(ctx, Expiry{Partition: p, Began: began, Below: offset})
			limits, ok := m.earlyLimits(p, keepMs)
			if !ok {
				continue
			}
			found, err := p.Log.Retain(ctx, limits.Keeping(offset, "enough_space"))
			done()
			m.retentionFailed(failures, p, err)
			if found {
				due = append(due, expiry{partition: p, due: true, reasons: []string{reason}})
			}
		}
		done = m.deleteAll(ctx, due, failures)
	})
	return done
}
