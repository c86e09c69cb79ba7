package topics

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/core/knownbrokers"
)

// findBrokerWithout returns a broker that lacks a capability. It also counts the brokers that are down, if they are
// members of the quorum or replicas of the topic.
func (a *Admin) findBrokerWithout(ctx context.Context, capability, topic string) (broker int32, found bool, err error) {
	if !a.settings().InCluster() {
		return 0, false, nil
	}
	ids, err := knownbrokers.Members(ctx, a.tree)
	if err != nil {
		return 0, false, err
	}
	if t := a.catalog.ByName(topic); t != nil {
		for _, p := range t.Partitions() {
			ids = append(ids, p.Leadership().Replicas...)
		}
	}
	live, err := a.control.Brokers(ctx)
	if err != nil {
		return 0, false, err
	}
	known, err := knownbrokers.Read(ctx, a.tree)
	if err != nil {
		return 0, false, err
	}
	for id, node := range live {
		known[id] = knownbrokers.Registration{Capabilities: node.Capabilities}
	}
	for _, id := range slices.AppendSeq(ids, maps.Keys(live)) {
		if !slices.Contains(known[id].Capabilities, capability) {
			return id, true, nil
		}
	}
	return 0, false, nil
}
