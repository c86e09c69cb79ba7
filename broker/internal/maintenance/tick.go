package maintenance

import (
	"context"
	"math"
	"time"
)

// maxTickInterval applies when no topic sets flush.ms. Ticks also expire idle producers and snapshot producer state.
const maxTickInterval = time.Minute

// minTickInterval bounds the work that a small flush.ms can cause.
const minTickInterval = 10 * time.Millisecond

// runTicks calls Tick on every log at intervals, until ctx ends.
func (m *Manager) runTicks(ctx context.Context) {
	timer := time.NewTimer(m.tickInterval())
	defer timer.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.topicsChanged:
		case <-timer.C:
			m.tick()
			last = time.Now()
		}
		// Counting from the last tick keeps frequent changes of topics from postponing the next for ever.
		timer.Reset(m.tickInterval() - time.Since(last))
	}
}

// tickInterval returns half the smallest flush.ms in effect, because a log notices unsynced bytes at one tick and syncs
// them at a later one. It is at most producer.id.expiration.check.interval.ms, since ticks expire producers.
func (m *Manager) tickInterval() time.Duration {
	every := min(maxTickInterval, m.settings().ProducerIDExpirationCheckInterval)
	for _, t := range m.catalog.All() {
		c := t.Config()
		if c.FlushMessages > 1 && c.FlushMs < math.MaxInt64/int64(time.Millisecond) {
			every = min(every, time.Duration(c.FlushMs)*time.Millisecond/2)
		}
	}
	return max(every, minTickInterval)
}

func (m *Manager) tick() {
	for _, t := range m.catalog.All() {
		for _, p := range t.Partitions() {
			if p.Log != nil {
				_ = p.Log.Tick() // a log reports by itself that it went offline
			}
		}
	}
}
