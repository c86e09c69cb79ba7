package brokerview

import (
	"context"
	"fmt"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// placement is what every broker knows of the partitions of the cluster.
type placement struct {
	ClusterID string
	// Topics and Partitions count what the user may describe, without internal topics.
	Topics, Partitions int
	// Leaderless counts all partitions for a user who may describe the cluster, and otherwise the visible ones.
	Leaderless partitionSet
	// Loads is nil unless the user may describe the cluster.
	Loads map[int32]load
	Roles roles
}

// load is the share of one broker.
type load struct {
	Replicas, Leaders int
	Widest            int // the highest replication factor among its partitions
}

func (a *answers) placement(_ context.Context, req api.Request, _ struct{}) (placement, error) {
	live, all := a.registry.Caller(req).Cluster(), req.May(api.Describe, api.Cluster())
	out := placement{ClusterID: a.ClusterID}
	if all {
		out.Loads = make(map[int32]load)
	}
	if all && a.Quorum != nil {
		out.Roles = rolesOf(a.Quorum())
	}
	for _, t := range a.Catalog.All() {
		partitions, visible := t.Announced(), req.May(api.Describe, api.Topic(t.Name))
		if visible && !t.Internal && len(partitions) > 0 {
			out.Topics, out.Partitions = out.Topics+1, out.Partitions+len(partitions)
		}
		if !visible && !all {
			continue
		}
		for _, p := range partitions {
			m := p.Metadata(live)
			if m.Leader == replica.NoLeader && !p.Leadership().Deleting {
				out.Leaderless.add(req, p)
			}
			if all {
				out.count(m)
			}
		}
	}
	return out, nil
}

func (p *placement) count(m replica.PartitionMetadata) {
	for _, id := range m.Replicas {
		l := p.Loads[id]
		l.Replicas, l.Widest = l.Replicas+1, max(l.Widest, len(m.Replicas))
		if id == m.Leader {
			l.Leaders++
		}
		p.Loads[id] = l
	}
}

func ownPlacement(ctx context.Context, c relay.Caller) (placement, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, askPlacement, struct{}{})
}

// maxNamed is how many partitions a warning names.
const maxNamed = 3

// partitionSet counts partitions, and names the first few that the user may describe.
type partitionSet struct {
	Count int
	Named []string
	Topic string // of the first that is named
}

// add reports whether it has named p.
func (s *partitionSet) add(req api.Request, p *replica.Partition) bool {
	s.Count++
	if len(s.Named) == maxNamed || !req.May(api.Describe, api.Topic(p.Topic.Name)) {
		return false
	}
	if s.Named = append(s.Named, p.ID().String()); len(s.Named) == 1 {
		s.Topic = p.Topic.Name
	}
	return true
}

func (s *partitionSet) merge(o partitionSet) {
	if len(s.Named) == 0 {
		s.Topic = o.Topic
	}
	s.Count += o.Count
	s.Named = append(s.Named, o.Named[:min(len(o.Named), maxNamed-len(s.Named))]...)
}

// examples returns the names as the end of a sentence.
func (s partitionSet) examples() string {
	switch more := s.Count - len(s.Named); {
	case len(s.Named) == 0:
		return "."
	case more > 0:
		return fmt.Sprintf(": %s and %d more.", strings.Join(s.Named, ", "), more)
	}
	return ": " + strings.Join(s.Named, ", ") + "."
}
