package replica

import (
	"time"

	"gregor/broker/config"
)

// HoldCleanup sets the function behind Topic.CleanupHeld. It must be called before Open.
func (m *Manager) HoldCleanup(holds func(topic string, conf *config.Topic) bool) { m.holds = holds }

// CleanupHeld reports whether conf, a result of Config, may come from old metadata and must not delete records.
func (t *Topic) CleanupHeld(conf *config.Topic) bool { return t.holds != nil && t.holds(t.Name, conf) }

// DelayCompaction keeps the cleaner from choosing this replica for some time. It replaces an earlier delay.
func (p *Partition) DelayCompaction(d time.Duration) { p.compactAfter.Store(new(time.Now().Add(d))) }

// CompactionDelayed reports whether a DelayCompaction is in effect.
func (p *Partition) CompactionDelayed() bool {
	end := p.compactAfter.Load()
	return end != nil && time.Now().Before(*end)
}
