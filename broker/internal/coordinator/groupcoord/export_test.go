package groupcoord

import (
	"context"

	"gregor/broker/group"
	"gregor/log"
)

func (c *Coordinator) Expire() { c.expire() }

func (p *shard) Compact(ctx context.Context) error { return p.compact(ctx) }

func (p *shard) AppendRecords(records []group.Record) (log.Appended, error) {
	return p.appendRecords(records)
}

func (p *shard) Foreign() bool { return p.foreign.Load() }
