package integration_test

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// stall blocks the next call of the session that matches, until release is called or the test ends. It starts change,
// and returns once the call is blocked.
func stall(t testing.TB, s *brokertest.Session, match func(brokertest.Call) bool, change func()) (release func()) {
	t.Helper()
	var stalled atomic.Bool
	released := make(chan struct{})
	s.Intercept(func(c brokertest.Call) error {
		if match(c) && !stalled.Swap(true) {
			<-released
		}
		return nil
	})
	var running sync.WaitGroup
	running.Go(change)
	release = sync.OnceFunc(func() {
		close(released)
		running.Wait()
	})
	t.Cleanup(release)
	waittest.For(t, stalled.Load)
	return release
}

func writes(path string) func(brokertest.Call) bool {
	return func(c brokertest.Call) bool { return c.Writes(path) }
}

func reads(path string) func(brokertest.Call) bool {
	return func(c brokertest.Call) bool { return c.Method == "Get" && c.Path == path }
}

// node is a broker of a cluster, with the changes that the tests make on it. Each of them must succeed.
type node struct {
	*brokertest.Broker
	session *brokertest.Session
}

func startNode(t testing.TB, server *brokertest.ZooKeeper, id int, dir string) node {
	t.Helper()
	s := server.Session()
	return node{brokertest.NewMember(t, s, broker.Config{}, dir, "broker.id", strconv.Itoa(id)).MustStart(), s}
}

func (n node) createOn(name string, id int32) {
	topic := kafkatest.NewTopic(name, -1, -1)
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{id}}}
	resp := kafkatest.Do[*kmsg.CreateTopicsResponse](n.Dial(), 7, kafkatest.CreateTopicsRequest(topic))
	kafkatest.WantCode(n.T, "creating "+name, resp.Topics[0].ErrorCode, nil)
}

func (n node) create(name string) { n.createOn(name, 0) }

func (n node) grow(name string) {
	r := kafkatest.CreatePartitionsRequest(name, 2, []int32{0})
	resp := kafkatest.Do[*kmsg.CreatePartitionsResponse](n.Dial(), 3, r)
	kafkatest.WantCode(n.T, "growing "+name, resp.Topics[0].ErrorCode, nil)
}

func (n node) alter(name string) {
	n.Dial().MustAlter(kafkatest.TopicResource, name, kafkatest.Set("retention.ms", "5000"))
}

func (n node) alterBroker(name string) {
	n.Dial().MustAlter(kafkatest.BrokerResource, name, kafkatest.Set("log.retention.ms", "7000"))
}

func (n node) setQuota(client string) {
	r := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &client}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}}
	resp := kafkatest.Do[*kmsg.AlterClientQuotasResponse](n.Dial(), 1, r)
	kafkatest.WantCode(n.T, "quota of "+client, resp.Entries[0].ErrorCode, nil)
}

func (n node) controlRequests(name string) {
	c, id := n.Dial().AsController(), controller.NewID()
	c.Epoch = n.Controller().Epoch()
	kafkatest.WantCode(n.T, "LeaderAndIsr", c.LeaderAndISR(7, name, id, kafkatest.SoleReplica(0, 0, 0)), nil)
	kafkatest.WantCode(n.T, "UpdateMetadata", c.UpdateMetadata(8, name, id, kafkatest.PartitionState(0, 0, 0)), nil)
	kafkatest.WantCode(n.T, "StopReplica", c.StopReplica(4, name, 0, 0, true), nil)
}

func (n node) shrinkISR(name string) {
	r := &kmsg.AlterPartitionRequest{BrokerID: 7, BrokerEpoch: -1, Topics: []kmsg.AlterPartitionRequestTopic{{
		Topic: name, Partitions: []kmsg.AlterPartitionRequestTopicPartition{{NewISR: []int32{7}}},
	}}}
	resp := kafkatest.Do[*kmsg.AlterPartitionResponse](n.Dial(), 1, r)
	if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		n.T.Errorf("AlterPartition of %s: %+v", name, resp)
	}
}

func (n node) allocateProducerIDs(string) {
	r := &kmsg.AllocateProducerIDsRequest{BrokerID: 7, BrokerEpoch: -1}
	kafkatest.WantCode(n.T, "producer ids", kafkatest.Do[*kmsg.AllocateProducerIDsResponse](n.Dial(), 0, r).ErrorCode, nil)
}

func (n node) createByTool(name string) {
	n.Change(brokertest.ToolTopic(name, `"0":[0]`))
	waittest.For(n.T, n.Shows(name, "0:0:0"))
}

func (n node) alterByTool(name string) {
	keys := meta.EncodeConfig(map[string]string{"retention.ms": "9000"})
	n.Change(meta.SetOp(meta.TopicConfigPath(name), keys, meta.AnyVersion), brokertest.ConfigNotification("topics/"+name))
	waittest.Until(n.T, func() error { return waittest.Equal(n.Topic(name).Config().RetentionMs, 9000) })
}

// failOver ends the registration of broker 9, which leads the topic.
func (n node) failOver(name string) {
	n.Change(meta.DeleteOp(meta.BrokerPath(9), meta.AnyVersion))
	waittest.For(n.T, n.Shows(name, "-1:1:5"))
}

func startController(t testing.TB) node {
	n := startNode(t, brokertest.NewZooKeeper(t), 0, t.TempDir())
	n.Change(brokertest.UnreachableBroker(7), brokertest.UnreachableBroker(8), brokertest.UnreachableBroker(9),
		brokertest.ToolTopic("isr", `"0":[7,8]`), brokertest.ToolTopic("other-isr", `"0":[7,8]`),
		brokertest.ToolTopic("on-9", `"0":[9]`))
	waittest.For(t, n.Shows("on-9", "9:0:0"))
	n.createByTool("last") // once this is there, the events for the others are over
	n.create("old")
	return n
}

func TestStalledMetadataCallBlocksNoUnrelatedChange(t *testing.T) {
	const events, configEvents, brokerConfig = "events", "config events", "broker configuration"
	for _, tc := range []struct {
		name     string
		change   func(node, string)
		of       string
		call     func(brokertest.Call) bool
		occupies string // what runs one at a time
	}{
		{"create", node.create, "new", writes(meta.TopicPath("new")), ""},
		{"grow", node.grow, "old", writes(meta.TopicPath("old")), ""},
		{"alter", node.alter, "old", writes(meta.TopicConfigPath("old")), ""},
		{"start deletion", node.DeleteTopic, "old", writes(meta.DeleteTopicPath("old")), ""},
		{"finish deletion", node.DeleteTopic, "old", writes(meta.TopicPath("old")), ""},
		{"control request", node.controlRequests, "new", reads(meta.TopicConfigPath("new")), ""},
		{"ISR", node.shrinkISR, "isr", writes(meta.PartitionStatePath("isr", 0)), ""},
		{"producer ids", node.allocateProducerIDs, "", writes(meta.ProducerIDBlockPath), ""},
		{"quota", node.setQuota, "c", writes("/config/clients/c"), ""},
		{"broker setting", node.alterBroker, "0", writes(controller.BrokerConfigPath("0")), brokerConfig},
		{"create by tool", node.createByTool, "new", writes(meta.TopicPath("new")), events},
		{"delete by tool", node.MarkForDeletion, "old", writes(meta.TopicPath("old")), events},
		{"failover", node.failOver, "on-9", writes(meta.PartitionStatePath("on-9", 0)), events},
		{"alter by tool", node.alterByTool, "old", reads(meta.TopicConfigPath("old")), configEvents},
	} {
		brokertest.Subtest(t, tc.name, func(t testing.TB) {
			n := startController(t)
			defer stall(t, n.session, tc.call, func() { tc.change(n, tc.of) })()
			n.create("other")
			n.grow("other")
			n.alter("other")
			if tc.occupies != configEvents {
				n.alterByTool("other")
			}
			n.DeleteTopic("other")
			n.setQuota("other")
			n.shrinkISR("other-isr")
			if tc.occupies != brokerConfig {
				n.alterBroker("0")
			}
			if tc.occupies != events {
				n.createByTool("other-tool")
				n.failOver("on-9")
			}
			n.controlRequests("other-control")
		})
	}
}

func TestBrokerLeavesDuringCreation(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := startController(t)
		release := stall(t, n.session, writes(meta.TopicPath("new")), func() { n.createOn("new", 9) })
		n.failOver("on-9")
		release()
		waittest.For(t, n.Shows("new", "-1:1:5"))
	})
}

// The partition gets a new leader epoch although its broker is back by the time that the topic is free.
func TestBrokerRestartsWhileItsTopicIsLocked(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := startController(t)
		n.createOn("new", 9)
		release := stall(t, n.session, writes(meta.TopicConfigPath("new")), func() { n.alter("new") })
		n.failOver("on-9")
		n.Change(brokertest.UnreachableBroker(9))
		waittest.For(t, n.Shows("on-9", "9:2:0"))
		release()
		waittest.For(t, n.Shows("new", "9:2:0"))
	})
}
