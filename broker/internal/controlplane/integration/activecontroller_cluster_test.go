package integration_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// testCluster has shorthands for partition 0 of topic a.
type testCluster struct{ *brokertest.Cluster }

// startCluster starts brokers that move no leader unasked, and topic a with one record.
func startCluster(t testing.TB, n int, replicas []int32, settings ...string) testCluster {
	t.Helper()
	settings = append([]string{"auto.leader.rebalance.enable", "false"}, settings...)
	return testCluster{brokertest.StartCluster(t, n, settings...)}.withTopic(replicas)
}

// startOnZooKeeper is startCluster for a test that controls sessions or runs without a majority.
func startOnZooKeeper(t testing.TB, n int, replicas []int32, settings ...string) testCluster {
	t.Helper()
	settings = append([]string{"auto.leader.rebalance.enable", "false"}, settings...)
	return testCluster{brokertest.NewCluster(t, n, settings...).OnZooKeeper().StartAll()}.withTopic(replicas)
}

func (c testCluster) withTopic(replicas []int32) testCluster {
	c.T.Helper()
	c.CreateTopic("a", replicas)
	c.produce("first")
	return c
}

func (c testCluster) produce(value string) {
	c.T.Helper()
	waittest.For(c.T, func() bool {
		client := c.Leader("a", 0).Dial()
		defer client.Conn.Close()
		record := kafkatest.NewRecord("", value, kafkatest.NowMillis())
		return client.Produce("a", 0, kafkatest.Batch(c.T, batch.None, record)).ErrorCode == 0
	})
}

// waitForLeader waits until a broker leads and serves exactly these records.
func (c testCluster) waitForLeader(id int32, values ...string) {
	c.T.Helper()
	client := c.Brokers[id].Dial()
	waittest.For(c.T, func() bool {
		return c.Leader("a", 0).NodeID() == id &&
			slices.Equal(kafkatest.Values(c.T, client.Fetch("a", 0, 0, 0).RecordBatches, 0), values)
	})
}

// assignment returns the stored replicas, adding replicas and removing replicas.
func (c testCluster) assignment() string {
	c.T.Helper()
	data, _, err := c.Tree().Get(c.T.Context(), meta.TopicPath("a"))
	brokertest.Must(c.T, err)
	node, err := meta.DecodeTopic(data)
	brokertest.Must(c.T, err)
	return fmt.Sprint(node.Replicas[0], node.Adding[0], node.Removing[0])
}

// isOnlyOn reports whether the assignment is complete and no other broker has a directory of the partition.
func (c testCluster) isOnlyOn(replicas ...int32) bool {
	for id, dir := range c.Dirs {
		if _, err := os.Stat(filepath.Join(dir, "a-0")); (err == nil) != slices.Contains(replicas, int32(id)) {
			return false
		}
	}
	return c.assignment() == fmt.Sprint(replicas, " [] []")
}

func (c testCluster) waitUntilOnlyOn(replicas ...int32) {
	c.T.Helper()
	waittest.For(c.T, func() bool { return c.isOnlyOn(replicas...) })
}

// admin returns a client of the controller once that is ready.
func (c testCluster) admin() *kafkatest.Client {
	c.T.Helper()
	waittest.For(c.T, func() bool { return c.active().Ready() })
	return c.Controller().Dial()
}

func (c testCluster) active() *activecontroller.Controller {
	return brokertest.Part[*activecontroller.Controller](c.Controller())
}

func (c testCluster) elect(version int16, kind int8, want *kerr.Error) {
	c.T.Helper()
	r := kmsg.NewPtrElectLeadersRequest()
	r.ElectionType, r.Topics = kind, []kmsg.ElectLeadersRequestTopic{{Topic: "a", Partitions: []int32{0}}}
	got := kafkatest.Do[*kmsg.ElectLeadersResponse](c.admin(), version, r).Topics[0].Partitions[0]
	kafkatest.WantCode(c.T, "election: "+kafkatest.Text(got.ErrorMessage), got.ErrorCode, want)
}

func reassignRequest(replicas []int32) *kmsg.AlterPartitionAssignmentsRequest {
	r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: "a", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}},
	}
	return r
}

// reassign cancels if it is given no replicas.
func (c testCluster) reassign(want *kerr.Error, replicas ...int32) {
	c.T.Helper()
	resp := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.admin(), 0, reassignRequest(replicas))
	got := resp.Topics[0].Partitions[0]
	kafkatest.WantCode(c.T, fmt.Sprint("to ", replicas, ": ", kafkatest.Text(got.ErrorMessage)), got.ErrorCode, want)
}

func (c testCluster) change(ops ...meta.Op) {
	c.T.Helper()
	brokertest.Must(c.T, c.ZooKeeper.Multi(c.T.Context(), ops...))
}

func (c testCluster) waitUntilGone(path string) {
	c.T.Helper()
	waittest.For(c.T, func() bool { return !c.Running()[0].Exists(path) })
}

// addStalledBroker registers broker 9, which never catches up.
func (c testCluster) addStalledBroker() {
	c.T.Helper()
	c.change(brokertest.UnreachableBroker(9))
	c.T.Cleanup(func() { // a controller that stops would wait for it
		_ = c.ZooKeeper.Multi(context.Background(), meta.DeleteOp(meta.BrokerPath(9), meta.AnyVersion))
	})
	waittest.For(c.T, func() bool { return c.Controller().Cluster().Snapshot().IsLive(9) })
}
