package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// listed returns the reassignments in progress.
func (c testCluster) listed(topics ...kmsg.ListPartitionReassignmentsRequestTopic) (text string) {
	r := kmsg.NewPtrListPartitionReassignmentsRequest()
	r.Topics = topics
	for _, topic := range kafkatest.Do[*kmsg.ListPartitionReassignmentsResponse](c.admin(), 0, r).Topics {
		for _, p := range topic.Partitions {
			text += fmt.Sprint(topic.Topic, p.Partition, p.Replicas, p.AddingReplicas, p.RemovingReplicas)
		}
	}
	return text
}

// The partition moves to and from the controller's own broker, and its replication factor rises and falls.
func TestReassignment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 3, []int32{0})
		values := []string{"first"}
		for _, target := range [][]int32{{1}, {1, 2, 0}, {2, 0}, {0}, {2, 1}} {
			c.reassign(nil, target...)
			c.waitUntilOnlyOn(target...)
			c.WaitForISR("a", 0, target...)
			values = append(values, fmt.Sprint(target))
			c.produce(fmt.Sprint(target))
			c.waitForLeader(target[0], values...)
		}
		if got := c.listed(); got != "" {
			t.Errorf("in progress: %s", got)
		}
	})
}

func TestReassignmentIsRejected(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0})
		c.reassign(kerr.NoReassignmentInProgress)
		c.reassign(kerr.InvalidReplicaAssignment, []int32{}...)
		c.reassign(kerr.InvalidReplicaAssignment, 1, 1)
		c.reassign(kerr.InvalidReplicaAssignment, 0, 5)
		c.reassign(kerr.InvalidReplicaAssignment, -1)

		r := reassignRequest([]int32{0, 1})
		r.AllowReplicationFactorChange = false
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: 4})
		got := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.admin(), 1, r).Topics[0].Partitions
		kafkatest.WantCode(t, "another factor", got[0].ErrorCode, kerr.InvalidReplicationFactor)
		kafkatest.WantCode(t, "unknown partition", got[1].ErrorCode, kerr.UnknownTopicOrPartition)
		other := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Brokers[1].Dial(), 1, r)
		kafkatest.WantCode(t, "another broker", other.Topics[0].Partitions[0].ErrorCode, kerr.InvalidReplicationFactor)

		kafkatest.WantCode(t, "old format", c.admin().SetTopicConfig("a", "message.format.version", "0.10.2"), nil)
		c.reassign(kerr.InvalidReplicaAssignment, 0, 1)
	})
}

// A reassignment in progress outlasts new partitions and its controller, and can then be cancelled.
func TestReassignmentInProgress(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{1})
		c.addStalledBroker()
		c.reassign(nil, 2, 9)
		c.WaitForISR("a", 0, 1, 2)
		grow := kafkatest.CreatePartitionsRequest("a", 2, []int32{1, 2})
		kafkatest.WantCode(t, "growing", kafkatest.Do[*kmsg.CreatePartitionsResponse](c.admin(), 3, grow).Topics[0].ErrorCode, nil)
		c.Brokers[0].Kill()

		const want = "a0 [2 9 1] [2 9] [1]"
		only := func(n int32) kmsg.ListPartitionReassignmentsRequestTopic {
			return kmsg.ListPartitionReassignmentsRequestTopic{Topic: "a", Partitions: []int32{n}}
		}
		if all, first, second := c.listed(), c.listed(only(0)), c.listed(only(1)); all != want || first != want || second != "" {
			t.Errorf("in progress: %q; of partition 0: %q; of partition 1: %q", all, first, second)
		}
		if got := c.active().Stats().Reassigning; got != 1 {
			t.Errorf("%d are counted", got)
		}
		c.reassign(nil)
		c.waitUntilOnlyOn(1)
		c.waitForLeader(1, "first")
	})
}

func TestTopicIsDeletedDuringReassignment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		// With a lower minimum, the reassignment would complete without waiting for broker 2.
		c := startCluster(t, 3, []int32{1, 2}, "min.insync.replicas", "2")
		c.Brokers[2].Stop()
		c.reassign(nil, 0, 2)
		c.WaitForISR("a", 0, 0, 1)
		if c.listed() == "" {
			t.Fatal("the reassignment is not in progress")
		}
		c.Controller().DeleteTopic("a")
		if got := c.listed(); got != "" {
			t.Errorf("in progress: %s", got)
		}
		c.Start(2)
		c.waitUntilGone(meta.TopicPath("a"))
		c.CreateTopic("a", []int32{2, 1, 0})
		c.produce("new")
		c.waitForLeader(2, "new")
		c.WaitForISR("a", 0, 0, 1, 2)
	})
}

func TestReplicaOfAbsentBrokerIsDeleted(t *testing.T) {
	for _, newController := range []bool{false, true} {
		brokertest.Subtest(t, fmt.Sprint("new controller ", newController), func(t testing.TB) {
			c := startCluster(t, 3, []int32{1, 2})
			c.Brokers[2].Stop()
			c.reassign(nil, 1)
			if newController {
				c.Brokers[0].Stop()
			}
			c.Start(2)
			c.waitUntilOnlyOn(1)
		})
	}
}

// A partition without a leader has the controller read the brokers again whenever it handles the topic. If that
// repeated the deletion of the removed replica, the controller would never wait, and virtual time would stop.
func TestControllerRestsWhileARemovalIsPendingAndAPartitionHasNoLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0})
		grow := kafkatest.CreatePartitionsRequest("a", 2, []int32{1})
		grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](c.admin(), 3, grow)
		kafkatest.WantCode(t, "growing", grown.Topics[0].ErrorCode, nil)
		c.Brokers[1].Stop()
		waittest.For(t, func() bool { return c.State("a", 1).Leader < 0 })

		// Broker 9 never confirms that it has deleted the replica which the cancellation takes from it.
		c.addStalledBroker()
		c.reassign(nil, 0, 9)
		c.reassign(nil)
		c.reassign(kerr.NoReassignmentInProgress)
		c.produce("second")
		c.waitForLeader(0, "first", "second")
	})
}

// The tool's node keeps what is in progress, and loses what is complete, invalid or cancelled.
func TestReassignmentByTool(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0})
		c.CreateTopic("b", []int32{0})
		c.addStalledBroker()
		stalled := meta.Reassignment{Topic: "a", Replicas: []int32{0, 9}}
		c.change(meta.CreateOp(meta.ReassignmentPath, meta.EncodeReassignment([]meta.Reassignment{
			stalled, {Topic: "b", Replicas: []int32{1}}, {Topic: "unknown", Replicas: []int32{1}},
		}), meta.Persistent))
		waittest.For(t, func() bool {
			data, _, _ := c.ZooKeeper.Get(t.Context(), meta.ReassignmentPath)
			return slices.Equal(data, meta.EncodeReassignment([]meta.Reassignment{stalled}))
		})
		if state := c.State("b", 0); !slices.Equal(state.ISR, []int32{1}) {
			t.Errorf("b has %+v", state)
		}
		c.reassign(nil)
		c.waitUntilGone(meta.ReassignmentPath)
		c.waitUntilOnlyOn(0)
	})
}

// Like a Kafka, the neighbour does not look for removed replicas itself.
func TestControllerRemembersRemovedReplica(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[0,7]`))
		hasLog := func() bool { return there.Partition("a", 0) != nil && there.Partition("a", 0).Log != nil }
		here.Until("the neighbour has a replica", hasLog)
		here.Change(meta.DeleteOp(meta.BrokerPath(brokertest.Neighbour), meta.AnyVersion))
		here.Until("it has left", func() bool { return !here.Cluster().Snapshot().IsLive(brokertest.Neighbour) })
		wanted := meta.EncodeReassignment([]meta.Reassignment{{Topic: "a", Replicas: []int32{0}}})
		here.Change(meta.CreateOp(meta.ReassignmentPath, wanted, meta.Persistent))
		here.Until("the reassignment is complete", func() bool { return !here.Exists(meta.ReassignmentPath) })
		register(here, there)
		here.Until("the replica is deleted", func() bool { return !hasLog() })
	})
}
