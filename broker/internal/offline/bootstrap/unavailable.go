package bootstrap

import (
	"context"
	"slices"

	"gregor/broker/internal/core/metanode"
)

// unavailableBrokers implements topics.Placement.Unavailable.
func (s *Store) unavailableBrokers(ctx context.Context, registered []int32) (map[int32]string, error) {
	if !s.config.Initial.InCluster() {
		return nil, nil
	}
	ids, err := s.members(ctx)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id int32) bool { return slices.Contains(registered, id) })
	// If no broker is fit, none is a better place than the others.
	if s.Fit != nil && slices.ContainsFunc(registered, s.Fit) {
		ids = append(ids, slices.DeleteFunc(slices.Clone(registered), s.Fit)...)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	known, err := metanode.KnownBrokers(ctx, s.Tree)
	if err != nil {
		return nil, err
	}
	racks := make(map[int32]string, len(ids))
	for _, id := range ids {
		racks[id] = known[id].Rack
	}
	return racks, nil
}

// members returns the brokers that are expected back if they are down. ZooKeeper has no list of members, so there a
// broker counts for as long as it has replicas.
func (s *Store) members(ctx context.Context) (ids []int32, err error) {
	if s.config.Initial.InQuorum() {
		return metanode.QuorumMembers(ctx, s.Tree)
	}
	seen := map[int32]bool{}
	for _, t := range s.config.Replicas.Catalog().Unsorted() {
		for _, p := range t.Partitions() {
			for _, id := range p.Leadership().Replicas {
				if !seen[id] {
					seen[id], ids = true, append(ids, id)
				}
			}
		}
	}
	return ids, nil
}
