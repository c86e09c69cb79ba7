package groups

import (
	"context"

	"gregor/broker/group"
)

func (c *Coordinator) Expire() { c.expire() }

func (p *shard) Compact(ctx context.Context) error { return p.compact(ctx) }

func (p *shard) AppendRecords(records []group.Record) (int64, error) { return p.appendRecords(records) }

func (p *shard) Foreign() bool { return p.foreign.Load() }
