package broker

import (
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/controlplane/clustertime"
)

// clocks are the two sources of wall time.
type clocks struct {
	now   func() time.Time   // this machine's clock, for logins, logs and durations
	clock *clustertime.Clock // for whatever is stored or expires
}

// compareClocks starts to read the clocks of the other brokers, if there can be any.
func (b *Broker) compareClocks() {
	if !b.conf.InCluster() {
		return
	}
	client := b.newPeerClient()
	stop := b.clock.Compare(clustertime.Peers{Cluster: b.cluster, Client: client, Members: b.members, Logger: b.logger})
	b.stops = append(b.stops, func() { client.Close() }, stop)
	b.checks.Add(b.clock.Problems)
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
