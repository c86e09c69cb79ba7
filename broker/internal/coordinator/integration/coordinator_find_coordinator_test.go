package integration_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// TestNoCoordinatorYet: before __consumer_offsets is there, clients are sent to FindCoordinator, which makes it.
func TestNoCoordinatorYet(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions", "3")
		c := b.Dial()
		if got := kafkatest.Do[*kmsg.JoinGroupResponse](c, 3, kafkatest.JoinRequest("g", "")).ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("join: error %d", got)
		}
		if got := kafkatest.Do[*kmsg.ListGroupsResponse](c, 4, kmsg.NewPtrListGroupsRequest()); got.ErrorCode != 0 || len(got.Groups) != 0 {
			t.Errorf("list: %+v", got)
		}
		for v := int16(0); v <= 6; v++ {
			r := kmsg.NewPtrFindCoordinatorRequest()
			r.CoordinatorKey, r.CoordinatorKeys = "g", []string{"g", "h"}
			resp := kafkatest.Do[*kmsg.FindCoordinatorResponse](c, v, r)
			if v < 4 {
				resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}}
			} else if len(resp.Coordinators) != 2 || resp.Coordinators[1].Key != "h" {
				t.Fatalf("v%d: %+v", v, resp)
			}
			if got := resp.Coordinators[0]; got.ErrorCode != 0 || got.NodeID != b.NodeID() || fmt.Sprintf("%s:%d", got.Host, got.Port) != b.Addr() {
				t.Errorf("v%d: %+v, want %s", v, got, b.Addr())
			}
			if v == 0 {
				continue
			}
			r.CoordinatorType = 2
			resp = kafkatest.Do[*kmsg.FindCoordinatorResponse](c, v, r)
			if v >= 4 {
				resp.ErrorCode, resp.NodeID = resp.Coordinators[0].ErrorCode, resp.Coordinators[0].NodeID
			}
			if resp.ErrorCode != kerr.InvalidRequest.Code || resp.NodeID != -1 {
				t.Errorf("v%d of a share group: %+v", v, resp)
			}
		}
		topic := b.Topic(replica.OffsetsTopic)
		if topic == nil || !topic.Internal || len(topic.Partitions()) != 3 || !topic.Config().CleanupPolicy.Compact {
			t.Errorf("topic is %+v", topic)
		}
	})
}

// TestNobodyLeads: without a live leader there is no coordinator.
func TestNobodyLeads(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		at := int32(coordinator.PartitionForKey("a", 4))
		want := kerr.CoordinatorNotAvailable.Code
		for _, leader := range []int32{replica.NoLeader, brokertest.Neighbour} { // who does not live
			b.SetLeader(replica.OffsetsTopic, at, leader, 1)
			if node, _, code := c.Coordinator(4, coordinator.GroupKey, "a"); node != -1 || code != want {
				t.Errorf("leader %d: coordinator is %d, error %d", leader, node, code)
			}
		}
		v := *b.Cluster().Snapshot()
		v.Brokers = append(v.Brokers[:1:1], cluster.Broker{ID: brokertest.Neighbour, Node: meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "OTHER", Host: "there", Port: 99}}}})
		b.Cluster().Set(&v)
		if node, _, code := c.Coordinator(4, coordinator.GroupKey, "a"); node != -1 || code != want {
			t.Errorf("leader without the listener: coordinator is %d, error %d", node, code)
		}
	})
}

// TestNotController: what is missing is the controller's to make; clients ask again.
func TestNotController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		b.Controller().Resign()
		for _, kind := range []int8{coordinator.GroupKey, coordinator.TransactionKey} {
			if _, _, code := c.Coordinator(4, kind, "g"); code != kerr.CoordinatorNotAvailable.Code {
				t.Errorf("coordinator of type %d: error %d", kind, code)
			}
		}
		for _, name := range []string{"t", replica.OffsetsTopic} {
			r := kmsg.NewPtrMetadataRequest()
			r.AllowAutoTopicCreation = true
			r.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
			if got := kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].ErrorCode; got != kerr.UnknownTopicOrPartition.Code {
				t.Errorf("metadata of %s: error %d", name, got)
			}
		}
	})
}

// TestControllerElsewhere: what is missing is asked of the controller, whatever clients are told meanwhile.
func TestControllerElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := kafkatest.QuickGroups("transaction.state.log.num.partitions", "4")
		here := brokertest.Start(t, t.TempDir(), settings...)
		there := brokertest.Start(t, t.TempDir(), append(settings, "broker.id", strconv.Itoa(brokertest.Neighbour))...)
		here.Controller().Resign()
		here.AddPeer(there, brokertest.Neighbour)
		c := here.Dial()
		for name, ask := range map[string]func() int16{
			replica.OffsetsTopic:      func() int16 { _, _, code := c.Coordinator(4, coordinator.GroupKey, "g"); return code },
			replica.TransactionsTopic: func() int16 { _, _, code := c.Coordinator(4, coordinator.TransactionKey, "t"); return code },
			"t": func() int16 {
				name := "t"
				r := kmsg.NewPtrMetadataRequest()
				r.AllowAutoTopicCreation = true
				r.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
				return kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].ErrorCode
			},
		} {
			want := kerr.CoordinatorNotAvailable.Code
			if name == "t" {
				want = kerr.UnknownTopicOrPartition.Code
			}
			for range 2 { // the second finds it made
				if got := ask(); got != want {
					t.Errorf("%s: error %d", name, got)
				}
			}
			made := there.Topic(name)
			if made == nil {
				t.Fatalf("%s was not made", name)
			}
			if want := len(made.Partitions()); name != "t" && want != 4 {
				t.Errorf("%s has %d partitions", name, want)
			}
			if policy := made.Overrides()["cleanup.policy"]; name != "t" && policy != "compact" {
				t.Errorf("%s has cleanup.policy %q", name, policy)
			}
		}
		create, bad := here.Groups().Config().CreateTopic, controller.NewTopic{Name: "bad name", Partitions: 1, Replication: 1}
		if err := create(t.Context(), bad); kafkaerr.Of(err) != kerr.CoordinatorNotAvailable {
			t.Errorf("a bad name: %v", err)
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if err := create(canceled, bad); !errors.Is(err, context.Canceled) || kafkaerr.Of(err) != kerr.CoordinatorNotAvailable {
			t.Errorf("a client that has left: %v", err)
		}
	})
}
