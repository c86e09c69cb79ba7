package maintenance

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// maxTickInterval applies when no topic sets flush.ms. Ticks also expire idle producers and snapshot producer state.
const maxTickInterval = time.Minute

// minTickInterval bounds the work that a small flush.ms can cause.
const minTickInterval = 10 * time.Millisecond

// tickPlan says which logs are ticked how often. A small flush.ms of one topic must not cost time for all the others.
type tickPlan struct {
	all   time.Duration    // between the ticks of all logs
	every time.Duration    // between those of timed; at most all
	timed []*replica.Topic // whose flush.ms needs more ticks
}

// runTicks calls Tick on the logs at intervals, until ctx ends.
func (m *Manager) runTicks(ctx context.Context) {
	plan := m.planTicks()
	timer := time.NewTimer(plan.every)
	defer timer.Stop()
	last, lastAll := time.Now(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.topicsChanged:
			plan = m.planTicks()
		case <-timer.C:
			end := m.ticks.Begin()
			if time.Since(lastAll) < plan.all {
				tick(plan.timed)
			} else {
				tick(m.catalog.All())
				plan, lastAll = m.planTicks(), time.Now()
			}
			end()
			last = time.Now()
		}
		// Counting from the last tick keeps frequent changes of topics from postponing the next for ever.
		timer.Reset(min(plan.every-time.Since(last), plan.all-time.Since(lastAll)))
	}
}

// planTicks ticks at half the smallest flush.ms in effect, because a log notices unsynced bytes at one tick and syncs
// them at a later one. All logs get a tick within producer.id.expiration.check.interval.ms, which expires producers.
func (m *Manager) planTicks() tickPlan {
	all := max(min(maxTickInterval, m.settings().ProducerIDExpirationCheckInterval), minTickInterval)
	plan := tickPlan{all: all, every: all}
	for _, t := range m.catalog.All() {
		if c := t.Config(); needsTicks(c, all) {
			plan.every = max(min(plan.every, time.Duration(c.FlushMs)*time.Millisecond/2), minTickInterval)
			plan.timed = append(plan.timed, t)
		}
	}
	return plan
}

// needsTicks reports whether flush.ms needs ticks at less than the given interval.
func needsTicks(c *config.Topic, interval time.Duration) bool {
	return c.FlushMessages > 1 && c.FlushMs/2 < interval.Milliseconds()
}

func tick(topics []*replica.Topic) {
	for _, t := range topics {
		for _, p := range t.Partitions() {
			if p.Log != nil {
				_ = p.Log.Tick() // a log reports by itself that it went offline
			}
		}
	}
}
