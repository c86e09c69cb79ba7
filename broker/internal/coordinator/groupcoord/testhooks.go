package groupcoord

import (
	"context"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/log"
)

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// Expire runs the periodic expiration now.
func (c *Coordinator) Expire() { c.expire(context.Background()) }

// LimitDormant leaves room for as many groups with a few dormant offsets.
func (c *Coordinator) LimitDormant(groups int64) {
	c.dormantLimit.Store(groups*groupBytes + groupBytes/2)
}

// Compact compacts the shard's log now.
func (p *shard) Compact(ctx context.Context) error { return p.compact(ctx) }

// AppendRecords appends records to the shard's log.
func (p *shard) AppendRecords(records []group.Record) (log.Appended, error) {
	return p.appendRecords(records, 0)
}

// Foreign reports whether the log has records that Compact cannot rewrite.
func (p *shard) Foreign() bool { return p.foreign.Load() }
