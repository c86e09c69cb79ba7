package sharecoord

import (
	"time"

	"gregor/broker/internal/core/cluster"
)

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// WrapPeers must be called while no call is being made.
func (c *Client) WrapPeers(wrap func(cluster.Client) cluster.Client) { c.peers = wrap(c.peers) }

// SetRetryFor must be called while no call is being made.
func (c *Client) SetRetryFor(d time.Duration) { c.retryFor = d }

// Stored returns the number of share-partitions in memory.
func (c *Coordinator) Stored() (n int) {
	for _, p := range c.Shards() {
		n += len(p.Slots())
	}
	return n
}

// PruneSoon has the next write to each shard start to prune it.
func (c *Coordinator) PruneSoon() {
	for _, p := range c.Shards() {
		p.pruneAt.Store(0)
	}
}
