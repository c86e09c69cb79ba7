package topics

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// Capabilities returns those of a broker with these settings.
func Capabilities(settings *config.Server) []string {
	all := []string{config.DeliveryCapability, config.DeliveryHashesCapability, config.TieredLogsCapability}
	for _, key := range config.AllTopicKeys() {
		if capability := key.OlderBrokers.Capability; capability != "" && !slices.Contains(all, capability) {
			all = append(all, capability)
		}
	}
	slices.Sort(all)
	if settings.Registry.Address != "" {
		all = append(all, config.RegistryCapability)
	}
	if settings.Tiering {
		all = append(all, config.TieredCapability, config.TieredMirrorCapability)
	}
	return all
}

// AllBrokersHave reports whether every broker that might lead a topic has a capability.
func (a *Admin) AllBrokersHave(ctx context.Context, capability, topic string) (bool, error) {
	_, found, err := a.findBrokerWithout(ctx, capability, topic)
	return err == nil && !found, err
}

// findBrokerWithout returns a member of the cluster that lacks a capability. A member that is down is judged by its
// last registration, so an outage alone refuses nothing.
func (a *Admin) findBrokerWithout(ctx context.Context, capability, topic string) (broker int32, found bool, err error) {
	live, err := a.control.Brokers(ctx)
	if err != nil {
		return 0, false, err
	}
	for _, id := range slices.Sorted(maps.Keys(live)) {
		if !slices.Contains(live[id].Capabilities, capability) {
			return id, true, nil
		}
	}
	if !a.settings().InCluster() {
		return 0, false, nil
	}
	members, err := metanode.QuorumMembers(ctx, a.tree)
	if err != nil {
		return 0, false, err
	}
	known, err := metanode.KnownBrokers(ctx, a.tree)
	if err != nil {
		return 0, false, err
	}
	lacks := func(id int32) bool {
		_, running := live[id]
		return !running && !slices.Contains(known[id].Capabilities, capability)
	}
	if t := a.catalog.ByName(topic); t != nil {
		for _, p := range t.Partitions() {
			members = append(members, p.Leadership().Replicas...)
		}
	}
	if i := slices.IndexFunc(members, lacks); i >= 0 {
		return members[i], true, nil
	}
	if a.settings().InQuorum() {
		return 0, false, nil
	}
	// ZooKeeper has no list of members. A broker that is down belongs to the cluster as long as it has a replica.
	for _, id := range slices.Sorted(maps.Keys(known)) {
		if lacks(id) && a.hasReplicas(id) {
			return id, true, nil
		}
	}
	return 0, false, nil
}

func (a *Admin) hasReplicas(broker int32) bool {
	assigned := func(p *replica.Partition) bool { return slices.Contains(p.Leadership().Replicas, broker) }
	return a.catalog.Any(func(t *replica.Topic) bool { return slices.ContainsFunc(t.Partitions(), assigned) })
}
