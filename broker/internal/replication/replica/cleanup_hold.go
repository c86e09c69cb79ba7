package replica

import (
	"time"

	"gregor/internal/config"
)

// HoldCleanup sets the function behind Topic.CleanupHeld. It must be called before Open.
func (m *Manager) HoldCleanup(holds func(topic string, conf *config.Topic) bool) { m.holds = holds }

// CleanupHeld reports whether conf, a result of Config, may come from old metadata and must not delete records.
func (t *Topic) CleanupHeld(conf *config.Topic) bool { return t.holds != nil && t.holds(t.Name, conf) }

type compactionDelay struct {
	end         time.Time
	leaderEpoch int32
}

// DelayCompaction keeps the cleaner from choosing this replica for some time. It replaces an earlier delay. The delay
// ends with the leader epoch, because the work that it protects continues on the next leader.
func (p *Partition) DelayCompaction(d time.Duration) {
	p.compactionDelay.Store(&compactionDelay{end: time.Now().Add(d), leaderEpoch: p.LeaderEpoch()})
}

// CompactionDelayed reports whether a DelayCompaction is in effect.
func (p *Partition) CompactionDelayed() bool {
	delay := p.compactionDelay.Load()
	return delay != nil && delay.leaderEpoch == p.LeaderEpoch() && time.Now().Before(delay.end)
}
