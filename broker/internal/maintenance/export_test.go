package maintenance

import (
	"context"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/replica"
)

func (m *Manager) Retain(ctx context.Context)                        { m.retain(ctx) }
func (m *Manager) Sweep(ctx context.Context) time.Time               { return m.sweep(ctx) }
func (m *Manager) Tick()                                             { m.tick() }
func (m *Manager) TickInterval() time.Duration                       { return m.tickInterval() }
func (m *Manager) Settings() *config.Server                          { return m.settings() }
func (m *Manager) LogRetentionError(p *replica.Partition, err error) { m.logRetentionError(p, err) }
