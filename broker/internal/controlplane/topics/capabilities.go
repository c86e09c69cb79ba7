package topics

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/config"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
)

// The capabilities that a topic's settings can need of a broker, which registers them; see meta.BrokerNode.
const (
	// BackupCapability says that the broker knows the continuous backup.
	BackupCapability = "continuous-backup"
	// DeliveryCapability says that it delivers delayed records.
	DeliveryCapability = "delivery"
	// RegistryCapability says that its schema registry is on.
	RegistryCapability = "registry"
	// RetentionGroupsCapability says that it honours gregor.retention.groups.
	RetentionGroupsCapability = "retention-groups"
	// StrategiesCapability says that it knows the settings for subject name strategies.
	StrategiesCapability = "subject-name-strategies"
	// TieredCapability says that it has a remote store.
	TieredCapability = "tiered"
	// TieredLogsCapability says that it knows of records below its first segment, with or without a store.
	TieredLogsCapability = "tiered-logs"
	// TieredMirrorCapability says that it has a remote store, and keeps the last batch of a mirror on its disk. Without
	// that batch, it could not tell whether the source still has the same log.
	TieredMirrorCapability = "tiered-mirror"
)

// Capabilities returns those of a broker with these settings.
func Capabilities(settings *config.Server) []string {
	all := []string{
		BackupCapability, DeliveryCapability, RetentionGroupsCapability, StrategiesCapability, TieredLogsCapability,
	}
	if settings.Registry.Address != "" {
		all = append(all, RegistryCapability)
	}
	if setting.Tiering.Of(settings) {
		all = append(all, TieredCapability, TieredMirrorCapability)
	}
	return all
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
