package maintenance

import (
	"context"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/replication/replica"
)

func (m *Manager) Retain(ctx context.Context)                        { m.retain(ctx) }
func (m *Manager) Sweep(ctx context.Context) time.Time               { return m.sweep(ctx) }
func (m *Manager) Tick()                                             { tick(m.catalog.All()) }
func (m *Manager) TickInterval() time.Duration                       { return m.planTicks().every }
func (m *Manager) Settings() *config.Server                          { return m.settings() }
func (m *Manager) LogRetentionError(p *replica.Partition, err error) { m.logRetentionError(p, err) }

func (m *Manager) CleanOnce(ctx context.Context) { m.cleaner.cleanSome(ctx, m.settings().Cleaner) }

func (m *Manager) TimedTopics() []*replica.Topic { return m.planTicks().timed }

func (m *Manager) Planned() bool { return !m.schedules.nextAfter(m.now()).IsZero() }

// CompactOnce is CleanOnce for a broker without cleaner threads.
func (m *Manager) CompactOnce(ctx context.Context) {
	conf := m.settings().Cleaner
	conf.Threads = 1
	m.cleaner.cleanSome(ctx, conf)
}
