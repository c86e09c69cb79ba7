package inventory

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// The internal topics whose partition leaders are the coordinators.
const (
	GroupLog       = "__consumer_offsets"
	TransactionLog = "__transaction_state"
)

// CheckCoordinators fails if a partition of GroupLog or TransactionLog has no leader. Brokers then leave its groups or
// transactions out of their lists without any error. A log that does not exist or may not be described passes.
func CheckCoordinators(ctx context.Context, client *kadm.Client, log string) error {
	// A request that named the log would be refused for most users, and the broker would report that. Asking for
	// authorized operations bypasses the client's metadata cache.
	topics, err := client.ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx))
	if err != nil {
		return err
	}
	return checkLeaders(topics[log])
}

// ListGroups returns the groups that it could list, and an error if there may be others.
func ListGroups(ctx context.Context, client *kadm.Client) (kadm.ListedGroups, error) {
	listed, err := client.ListGroups(ctx)
	if err != nil {
		return listed, err
	}
	return listed, CheckCoordinators(ctx, client, GroupLog)
}

func checkLeaders(log kadm.TopicDetail) error {
	for _, p := range log.Partitions.Sorted() {
		if p.Leader < 0 {
			return fmt.Errorf("a coordinator is offline, as %s-%d has no leader; start one of the brokers %v",
				log.Topic, p.Partition, p.Replicas)
		}
	}
	return nil
}
