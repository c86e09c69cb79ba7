package broker

import (
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/inspect/groupview"
)

// newGroupSource returns what reads this broker's groups for the console, its history and the explanations.
func (b *Broker) newGroupSource(in inspected) *groupview.Source {
	// The questions of other brokers wait for these requests, so the two must not share connections.
	leaders := cluster.Concurrent(b.newPeerClient)
	b.stops = append(b.stops, func() { leaders.Close() })
	return groupview.NewSource(groupview.Config{
		Groups:  in.consumerGroups,
		Catalog: b.replicas.Catalog(),
		Cluster: b.cluster,
		Peers:   leaders,
		Now:     b.now,
	})
}
