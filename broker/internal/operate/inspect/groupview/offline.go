package groupview

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// offlineCoordinators answers protocol.OfflineCoordinators. It checks no right, so it must tell of no other topic.
func (s *Source) offlineCoordinators(
	_ context.Context, _ api.Request, log protocol.Subject,
) ([]protocol.OfflineCoordinator, error) {
	if log.Name != replica.OffsetsTopic && log.Name != replica.TransactionsTopic {
		return nil, kafkaerr.New(kerr.InvalidRequest, "topic %.255q has no coordinators", log.Name)
	}
	return s.leaderless(log.Name), nil
}

// leaderless returns the partitions of a topic that no live broker leads.
func (s *Source) leaderless(topic string) (all []protocol.OfflineCoordinator) {
	t, live := s.config.Catalog.ByName(topic), s.config.Cluster.Snapshot()
	if t == nil {
		return nil
	}
	for _, p := range t.Partitions() {
		state := p.Leadership()
		if _, isLive := live.Find(state.Leader); !isLive && !state.IsLeader {
			all = append(all, protocol.OfflineCoordinator{Partition: p.Index, Replicas: state.Replicas})
		}
	}
	return all
}
