package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/refusal"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem/advice"
)

// Ensure creates a topic that the broker itself needs, unless it exists. If the controller is Apache Kafka, the
// topic reaches the catalog some time after Ensure returns.
func (a *Admin) Ensure(ctx context.Context, t controller.NewTopic) error {
	return a.createInternal(ctx, t, slog.String("source", "coordinator"))
}

// createInternal creates a coordinator's topic. In a cluster with too few brokers, a default replication factor is
// lowered until the controller accepts it. One that the user has set is protection that was asked for, so it stays.
// So does the default with the built-in quorum, which has at least three nodes. Brokers that are down
// count, as long as the controller knows them.
func (a *Admin) createInternal(ctx context.Context, t controller.NewTopic, by slog.Attr) error {
	wanted := t.Replication
	for {
		err := a.createAtController(ctx, withReachableMinISR(t), by)
		if err == nil && t.Replication < wanted {
			a.logger.Warn("internal topic has fewer replicas than the default, because the cluster has too few brokers",
				"topic", t.Name, "replicas", t.Replication,
				"fix", advice.Textf("with more brokers, run: %s",
					advice.Command("topic replicas", wanted, advice.Operand(t.Name))))
		}
		if !errors.Is(err, kerr.InvalidReplicationFactor) || t.Replication <= 1 {
			return err
		}
		if key, required := a.replicationKey(t.Name); required {
			return a.awaitBrokers(t, key)
		}
		t.Replication--
	}
}

// replicationKey returns the setting for the replication factor of an internal topic, and whether it must be met.
func (a *Admin) replicationKey(topic string) (key string, required bool) {
	s := a.settings()
	t := cmp.Or(systemtopic.Named(topic), systemtopic.Named(systemtopic.Offsets)) // a dead-letter topic has no row
	return t.ReplicationKey, s.InQuorum() || s.InCluster() && t.Layout(s).ReplicationSet
}

// awaitBrokers logs why a topic is not created yet, and returns an error on which clients ask again.
func (a *Admin) awaitBrokers(t controller.NewTopic, key string) error {
	why := fmt.Sprintf("%s=%d needs %[2]d brokers; start more, or lower or remove the setting", key, t.Replication)
	if a.settings().InQuorum() {
		why = fmt.Sprintf("%s=%d needs %[2]d brokers; add nodes, or lower the setting", key, t.Replication)
	}
	if a.brokerWaits.Allow() {
		a.logger.Warn("internal topic waits for more brokers, and so do its clients", "topic", t.Name, "reason", why)
	}
	err := kafkaerr.New(kerr.CoordinatorNotAvailable, "%s is not created yet: %s", t.Name, why)
	return refusal.WithReason{Err: err, Reason: refusal.NoInternalTopic}
}

// withReachableMinISR lowers the topic's min.insync.replicas to its replication factor. Otherwise Apache Kafka before
// 3.7 would reject every write to the partitions that it leads.
func withReachableMinISR(t controller.NewTopic) controller.NewTopic {
	const key = "min.insync.replicas"
	if value := t.Config[key]; value != nil {
		if n, err := strconv.Atoi(*value); err == nil && n > int(t.Replication) {
			t.Config = maps.Clone(t.Config)
			t.Config[key] = new(strconv.Itoa(int(t.Replication)))
		}
	}
	return t
}
