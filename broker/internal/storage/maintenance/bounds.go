package maintenance

import (
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/schedule"
	"gregor/internal/config/systemtopic"
	"gregor/log"
)

// Bounds is what limits the size of a topic's replicas on this broker's disks.
type Bounds struct {
	Config *config.Topic
	// Limits is the retention on the disk, which for a tiered topic is the local one.
	Limits log.Retention
	// Delay is the longest time between two deletions.
	Delay time.Duration
	// Offloads and Expendable say that segments go early on a disk that is short of space: because the remote store has
	// them, or because of gregor.disk.delete.percent once they are older than KeepMs.
	Offloads, Expendable bool
	KeepMs               int64
	// MayBeHeld says that a group, a delivery, the archive or the remote store can keep segments beyond Limits.
	MayBeHeld bool
	Compacted bool
}

// Bounds returns the bounds of t under its settings.
func (m *Manager) Bounds(t *replica.Topic) Bounds {
	conf, _ := m.policies.state(t)
	return m.boundsOf(t, conf)
}

// PreviewBounds returns the bounds that t would have with these overrides.
func (m *Manager) PreviewBounds(t *replica.Topic, overrides map[string]string) (Bounds, error) {
	conf, err := m.policies.preview(t, overrides)
	if err != nil {
		return Bounds{}, err
	}
	return m.boundsOf(t, conf), nil
}

// preview returns the configuration that t would have with these overrides.
func (p *policies) preview(t *replica.Topic, overrides map[string]string) (*config.Topic, error) {
	settings := p.settings()
	own, err := settings.Topic(overrides)
	if err != nil {
		return nil, err
	}
	conf, _ := p.longest(&own, overrides)
	return systemtopic.Protected(settings, t.Name).Restrict(conf), nil
}

func (m *Manager) boundsOf(t *replica.Topic, conf *config.Topic) Bounds {
	settings := m.settings()
	b := Bounds{
		Config: conf, Limits: Limits(conf), Delay: settings.RetentionCheckInterval,
		Offloads:   m.offloads(conf) && !conf.RemoteCopyDisable,
		Expendable: settings.Disk.DeletePercent > 0 && expendable(t, conf) && conf.Mirror == "",
		KeepMs:     settings.Disk.DeleteKeepMs,
		Compacted:  conf.CleanupPolicy.Compact && settings.Cleaner.Enable,
	}
	b.MayBeHeld = b.Offloads || conf.Archive || len(conf.RetentionGroups) > 0 || conf.Delivery.To != "" ||
		conf.Mirror != ""
	if b.Offloads {
		b.Limits = log.Retention{Ms: conf.LocalRetentionMs, Bytes: conf.LocalRetentionBytes}
	} else if runs, err := schedule.Parse(conf.RetentionSchedule); conf.RetentionSchedule != "" && err == nil {
		next := runs.Next(m.now())
		b.Delay = max(b.Delay, runs.Next(next).Sub(next))
	}
	return b
}

// KeepsMoreThan reports whether some limit of b is beyond that of old.
func (b Bounds) KeepsMoreThan(old Bounds) bool {
	isBeyond := func(limit, was int64) bool { return was >= 0 && (limit < 0 || limit > was) }
	return isBeyond(b.Limits.Ms, old.Limits.Ms) || isBeyond(b.Limits.Bytes, old.Limits.Bytes) ||
		old.Compacted && !b.Compacted
}
