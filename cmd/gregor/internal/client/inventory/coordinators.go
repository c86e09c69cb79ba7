package inventory

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/protocol"
)

// The internal topics whose partition leaders are the coordinators.
const (
	GroupLog       = "__consumer_offsets"
	TransactionLog = "__transaction_state"
)

// CheckCoordinators fails if a partition of GroupLog or TransactionLog has no leader. Brokers then leave its groups or
// transactions out of their lists without any error. The session must be able to ask questions.
func CheckCoordinators(ctx context.Context, s *admin.Session, log string) error {
	var offline []protocol.OfflineCoordinator
	if _, err := question.Ask(ctx, s, protocol.OfflineCoordinators, protocol.Subject{Name: log}, &offline); err == nil {
		return offlineError(log, offline)
	}
	// Apache Kafka and release 0.8 tell only those who may describe the log. A request that named it would be refused
	// for most users, and the broker would report that. Asking for authorized operations bypasses the client's cache.
	topics, err := s.Admin.ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx))
	if err != nil {
		return err
	}
	return checkLeaders(topics[log])
}

// ListGroups returns the groups that it could list, and an error if there may be others.
func ListGroups(ctx context.Context, s *admin.Session) (kadm.ListedGroups, error) {
	listed, err := s.Admin.ListGroups(ctx)
	if err != nil {
		return listed, err
	}
	return listed, CheckCoordinators(ctx, s, GroupLog)
}

func checkLeaders(log kadm.TopicDetail) error {
	var offline []protocol.OfflineCoordinator
	for _, p := range log.Partitions.Sorted() {
		if p.Leader < 0 {
			offline = append(offline, protocol.OfflineCoordinator{Partition: p.Partition, Replicas: p.Replicas})
		}
	}
	return offlineError(log.Topic, offline)
}

func offlineError(log string, offline []protocol.OfflineCoordinator) error {
	if len(offline) == 0 {
		return nil
	}
	return fmt.Errorf("a coordinator is offline, as %s-%d has no leader; start one of the brokers %v",
		log, offline[0].Partition, offline[0].Replicas)
}
