package leadcheck

import (
	"context"
	"sync"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// timeout bounds the wait for the metadata.
const timeout = time.Second

// Check confirms leaderships for one request, which must have arrived before the first call. It is safe for concurrent
// use.
type Check struct {
	Metadata meta.Tree
	// OutOfTouch reports whether another of the given brokers may have taken over unnoticed.
	OutOfTouch func(isr []int32) bool

	// A request with many partitions syncs once, and waits in vain only once.
	mu             sync.Mutex
	synced, failed bool
}

// Confirms reports whether no other broker had taken p over when the request arrived.
func (c *Check) Confirms(ctx context.Context, p *replica.Partition) bool {
	lead := p.Leadership()
	// A planned move may take this broker out of the ISR, and its successor then commits records without it.
	mayBeReplaced := lead.Replicated() && (p.InTransfer() || c.OutOfTouch(lead.ISR))
	if !mayBeReplaced {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if !c.synced && metatree.Sync(ctx, c.Metadata) != nil {
		c.failed = true
		return false
	}
	c.synced = true
	data, _, err := c.Metadata.Get(ctx, meta.PartitionStatePath(p.Topic.Name, p.Index))
	if err != nil {
		c.failed = ctx.Err() != nil
		return false
	}
	stored, err := meta.DecodePartitionState(data)
	return err == nil && stored.LeaderEpoch <= lead.Epoch
}
