package integration_test

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// Nodes that stop one after the other leave a cluster with too few brokers and no majority. Another replication factor
// would not help then.
func TestMissingMajorityIsReportedBeforeTooFewBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		active, _, session, _ := startPair(t)
		second := meta.BrokerPath(1)
		node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "b", Port: 1}}}
		brokertest.Must(t, session.Multi(t.Context(), meta.CreateOp(second, node.Encode(), meta.Ephemeral)))
		_, err := storeTopic(t.Context(), active, "a", 2)
		brokertest.Must(t, err)
		brokertest.Must(t, session.Multi(t.Context(), meta.DeleteOp(second, meta.AnyVersion)))
		planner := topics.NewPlanner(active, topics.Placement{})
		want := func(want error) {
			t.Helper()
			if _, err := storeTopic(t.Context(), active, "b", 2); !errors.Is(err, want) {
				t.Errorf("creating a topic: got %v, want %v", err, want)
			}
			if _, err := planner.CreatePartitions(t.Context(), "a", 2, nil, false); !errors.Is(err, want) {
				t.Errorf("adding a partition: got %v, want %v", err, want)
			}
		}
		want(kerr.InvalidReplicationFactor)

		session.Intercept(func(c brokertest.Call) error {
			if c.Method == "Sync" {
				return context.DeadlineExceeded
			}
			return nil
		})
		want(context.DeadlineExceeded)
	})
}
