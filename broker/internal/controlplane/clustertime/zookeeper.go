package clustertime

import (
	"context"
	"time"

	"gregor/internal/meta"
)

// ZooKeeper is the part of a zk.Tree that tells its time.
type ZooKeeper interface {
	Get(ctx context.Context, path string) (data []byte, version int32, err error)
	CreatedAt(ctx context.Context, path string) (time.Time, error)
}

// UseZooKeeper makes ZooKeeper's clock count where no other broker tells its time, if tree is a ZooKeeper. It must be
// called before the broker registers.
func (c *Clock) UseZooKeeper(tree meta.Tree) { c.zooKeeper, _ = tree.(ZooKeeper) }

// Registered compares the time that this broker has just put into its registration with the time at which ZooKeeper
// has created it. After an error or a slow registration, the broker does without that clock. It must follow Compare.
func (c *Clock) Registered(ctx context.Context) {
	if c.zooKeeper == nil {
		return
	}
	path := meta.BrokerPath(c.peers.Cluster.Snapshot().Self)
	data, _, err := c.zooKeeper.Get(ctx, path)
	if err != nil {
		return
	}
	node, err := meta.DecodeBroker(data)
	if err != nil {
		return
	}
	now, own := c.read()
	roundTrip := now.Sub(time.UnixMilli(node.Timestamp))
	created, err := c.zooKeeper.CreatedAt(ctx, path)
	if err != nil || roundTrip < 0 || roundTrip > maxRoundTrip {
		return
	}
	c.mu.Lock()
	c.tally.witness = &reading{skew(created.Add(roundTrip/2).UnixMilli() - own.at.Milliseconds()), own.at}
	c.mu.Unlock()
	c.count()
}
