package maintenance

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// Retain applies retention to every partition now.
func (m *Manager) Retain(ctx context.Context) { _ = m.retention.Do(ctx, m.retain) }

// Sweep removes the files of deleted segments whose delay has passed, and returns when the next ones are due.
func (m *Manager) Sweep(ctx context.Context) time.Time { return m.sweep(ctx) }

// Tick ticks the logs of all topics.
func (m *Manager) Tick() { tick(m.catalog.All()) }

// TickInterval returns the time between two ticks.
func (m *Manager) TickInterval() time.Duration { return m.planTicks().every }

// TimedTopics returns the topics that need those ticks.
func (m *Manager) TimedTopics() []*replica.Topic { return m.planTicks().timed }

// Planned reports whether a schedule has a next time.
func (m *Manager) Planned() bool { return !m.schedules.nextAfter(m.now()).IsZero() }

// Settings returns the broker's current settings.
func (m *Manager) Settings() *config.Server { return m.settings() }

// CleanOnce runs one round of the cleaner.
func (m *Manager) CleanOnce(ctx context.Context) { m.cleaner.cleanSome(ctx, m.settings().Cleaner) }

// CompactOnce is CleanOnce for a broker without cleaner threads.
func (m *Manager) CompactOnce(ctx context.Context) {
	conf := m.settings().Cleaner
	conf.Threads = 1
	m.cleaner.cleanSome(ctx, conf)
}
