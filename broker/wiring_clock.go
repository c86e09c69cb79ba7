package broker

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/clustertime"
	"gregor/broker/internal/health"
	"gregor/broker/meta"
)

// compareClocks starts to read the clocks of the other brokers, if there can be any.
func (b *Broker) compareClocks() {
	if !b.conf.InCluster() {
		return
	}
	client := b.newPeerClient()
	stop := b.clock.Compare(clustertime.Peers{Cluster: b.cluster, Client: client, Members: b.members, Logger: b.logger})
	b.stops = append(b.stops, func() { client.Close() }, stop)
	b.checks.Add(func() (problems []health.Problem) {
		for _, o := range b.clock.Differences() {
			problems = append(problems, health.Problem{Kind: "clock_difference", Text: o.String()})
		}
		return problems
	})
}

// zooKeeperClock is the part of a zk.Tree that tells its time.
type zooKeeperClock interface {
	CreatedAt(ctx context.Context, path string) (time.Time, error)
}

// readZooKeeperClock compares the time that this broker has just put into its registration with the time at which
// ZooKeeper has created it. After an error, the broker does without that clock.
func (b *Broker) readZooKeeperClock(ctx context.Context) {
	if b.zooKeeperClock == nil {
		return
	}
	path := meta.BrokerPath(b.nodeID)
	data, _, err := b.tree.Get(ctx, path)
	if err != nil {
		return
	}
	node, err := meta.DecodeBroker(data)
	if err != nil {
		return
	}
	if created, err := b.zooKeeperClock.CreatedAt(ctx, path); err == nil {
		b.clock.Witness(created, time.UnixMilli(node.Timestamp))
	}
}

// members returns the brokers that have a replica or belong to the quorum, whether they run or not.
func (b *Broker) members() []int32 {
	found := make(map[int32]struct{})
	for _, t := range b.replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			for _, id := range p.Leadership().Replicas {
				found[id] = struct{}{}
			}
		}
	}
	if status := b.quorumStatus(); status != nil {
		for _, m := range status().Members {
			found[m.Node] = struct{}{}
		}
	}
	return slices.Collect(maps.Keys(found))
}

// earliestInCluster returns log.Options.Earliest.
func (b *Broker) earliestInCluster() func() time.Time {
	if !b.conf.InCluster() {
		return nil
	}
	return b.clock.Earliest
}
