package maintenance

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
)

// Expiry is a deletion that retention may be about to make.
type Expiry struct {
	Partition *replica.Partition
	// Began is when the check began, which may have been many partitions ago.
	Began time.Time
	// Below is the new log start offset at most, or 0 if that is for ExpiringBelow to tell.
	Below int64
}

// A Witness is called while the records of an Expiry can still be read, and its result once the log start has moved,
// if it does. It is not called for a trim. It may wait for a few seconds.
type Witness func(context.Context, Expiry) (done func())

// SetWitness must be called before Start.
func (m *Manager) SetWitness(w Witness) { m.witness = w }

// Announce calls the Witness, if there is one.
func (m *Manager) Announce(ctx context.Context, e Expiry) (done func()) {
	if m.witness == nil {
		return func() {}
	}
	return m.witness(ctx, e)
}

// ExpiringBelow returns the offset below which the records of p have used four fifths of retention.ms or
// retention.bytes, and are kept by nothing else. It ignores the schedule.
func (m *Manager) ExpiringBelow(ctx context.Context, p *replica.Partition) (int64, error) {
	conf, paused := m.policies.state(p.Topic)
	if paused {
		return 0, nil
	}
	limits := Limits(conf)
	limits.Ms -= limits.Ms / 5
	limits.Bytes -= limits.Bytes / 5
	below, all, err := m.remoteExpiringBelow(p, limits)
	if err != nil || !all {
		return below, err
	}
	f, err := p.Log.Forecast(ctx, m.protect(p, conf, limits))
	for _, s := range Deletable(f.Segments) {
		below = max(below, s.Next)
	}
	return below, err
}

// remoteExpiringBelow applies limits to the segments that only tiered storage has, and reports whether all would go.
func (m *Manager) remoteExpiringBelow(p *replica.Partition, limits log.Retention) (below int64, all bool, err error) {
	if !hasRemoteOnly(p) {
		return 0, true, nil
	}
	var segments []replica.RemoteSegment
	bytes := p.Log.Size()
	err = wholelog.ForConsumer(p).VisitRemote(func(s replica.RemoteSegment) {
		segments = append(segments, s)
		bytes += s.Size
	})
	if err != nil {
		return 0, false, err
	}
	now, keepFrom := m.now().UnixMilli(), min(m.FirstUnfinished(p), p.FirstUndelivered())
	for _, s := range segments {
		bytes -= s.Size
		tooOld := limits.Ms >= 0 && s.MaxTimestamp >= 0 && now-s.MaxTimestamp > limits.Ms
		tooLarge := limits.Bytes >= 0 && bytes >= limits.Bytes
		if s.End > keepFrom || !tooOld && !tooLarge {
			return below, false, nil
		}
		below = s.End
	}
	return below, true, nil
}
