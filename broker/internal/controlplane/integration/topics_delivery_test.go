package integration_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

const deliverTo = "gregor.deliver.to"

func deliver(c *kafkatest.Client, source, target string) string {
	return c.IncrementalAlter(kafkatest.TopicResource, source, false, kafkatest.Set(deliverTo, target))
}

func createAll(c *kafkatest.Client, validateOnly bool, topics ...kmsg.CreateTopicsRequestTopic) map[string]string {
	req := kafkatest.CreateTopicsRequest(topics...)
	req.ValidateOnly = validateOnly
	results := map[string]string{}
	for _, r := range kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, req).Topics {
		results[r.Topic] = fmt.Sprint(r.ErrorCode, " ", kafkatest.Text(r.ErrorMessage))
	}
	return results
}

func wantResult(t testing.TB, got string, code *kerr.Error, text string) {
	t.Helper()
	if !strings.HasPrefix(got, fmt.Sprint(code.Code, " ")) || !strings.Contains(got, text) {
		t.Errorf("got %q, want %s with %q", got, code.Message, text)
	}
}

func wantAltered(t testing.TB, got string) {
	t.Helper()
	if got != kafkatest.Altered {
		t.Errorf("got %q, want no error", got)
	}
}

func TestBadDeliveryIsRejectedByEveryRequest(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir()).Dial()
		c.CreateTopic("a", 1)
		c.CreateTopic("b", 1)
		c.CreateTopic("old", 1, "message.format.version", "0.10.2")
		for _, bad := range [][]string{
			{"does not exist", deliverTo, "missing"},
			{"not a valid topic name", deliverTo, "b,c"},
			{"is internal", deliverTo, "__consumer_offsets"},
			{"message format 1", deliverTo, "old"},
			{"without a target", "gregor.deliver.after.ms", "5"},
			{"without a target", "gregor.deliver.headers", "true"},
			{"no more than", deliverTo, "b", "gregor.deliver.after.ms", "31622400001"},
			{"cannot be compacted", deliverTo, "b", "cleanup.policy", "delete,compact"},
			{"cannot store message format", deliverTo, "b", "message.format.version", "0.9.0"},
			{"count from the append", deliverTo, "b", "message.timestamp.type", "CreateTime"},
		} {
			text, keys := bad[0], bad[1:]
			var ops []kmsg.IncrementalAlterConfigsRequestResourceConfig
			for i := 0; i < len(keys); i += 2 {
				ops = append(ops, kafkatest.Set(keys[i], keys[i+1]))
			}
			for _, only := range []bool{true, false} {
				wantResult(t, c.IncrementalAlter(kafkatest.TopicResource, "a", only, ops...), kerr.InvalidConfig, text)
				wantResult(t, c.AlterConfigs(kafkatest.TopicResource, "a", only, keys...), kerr.InvalidConfig, text)
				wantResult(t, createAll(c, only, kafkatest.NewTopic("new", 1, 1, keys...))["new"], kerr.InvalidConfig, text)
			}
		}
		wantAltered(t, deliver(c, "a", "b"))
		got := c.Config(kafkatest.TopicResource, "a", "message.timestamp.type")
		if !strings.HasPrefix(got, "LogAppendTime") {
			t.Errorf("the timestamp type of a topic that delivers is %s", got)
		}
		wantResult(t, c.AlterConfigs(kafkatest.TopicResource, "b", false, "message.format.version", "0.10.2"),
			kerr.InvalidConfig, "while a delivers to it")
	})
}

func TestDeliveryChains(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		results := createAll(c, false,
			kafkatest.NewTopic("b", 1, 1, deliverTo, "c"), kafkatest.NewTopic("a", 1, 1, deliverTo, "b"),
			kafkatest.NewTopic("c", 1, 1), kafkatest.NewTopic("self", 1, 1, deliverTo, "self"),
			kafkatest.NewTopic("x", 1, 1, deliverTo, "y"), kafkatest.NewTopic("y", 1, 1, deliverTo, "x"))
		wantAltered(t, results["a"])
		wantAltered(t, results["b"])
		wantResult(t, results["self"], kerr.InvalidConfig, "(self -> self)")
		wantResult(t, results["x"], kerr.InvalidConfig, "does not exist")
		wantResult(t, results["y"], kerr.InvalidConfig, "does not exist")
		wantResult(t, deliver(c, "c", "a"), kerr.InvalidConfig, "(c -> a -> b -> c)")

		for _, r := range kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest("c", "b")).Topics {
			kafkatest.WantCode(t, "deleting the target "+*r.Topic, r.ErrorCode, kerr.PolicyViolation)
		}
		chain := kafkatest.DeleteTopicsRequest("c", "b", "a")
		for _, r := range kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, chain).Topics {
			kafkatest.WantCode(t, "deleting the whole chain", r.ErrorCode, nil)
		}
	})
}

func TestTwoBrokersCannotCloseALoop(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, hasNode := range []bool{true, false} {
			cluster := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll()
			cluster.CreateTopic("a", []int32{0, 1})
			cluster.CreateTopic("b", []int32{0, 1})
			second := cluster.Brokers[1]
			waittest.For(t, func() bool { return second.Topic("a") != nil && second.Topic("b") != nil })
			if !hasNode {
				second.Change(meta.DeleteOp(meta.TopicConfigPath("b"), meta.AnyVersion))
			}
			var raced atomic.Bool
			other := second.Dial()
			cluster.Sessions[0].Intercept(func(call brokertest.Call) error {
				if call.Writes(meta.TopicConfigPath("a")) && !raced.Swap(true) {
					wantAltered(t, deliver(other, "b", "a"))
				}
				return nil
			})
			wantResult(t, deliver(cluster.Brokers[0].Dial(), "a", "b"), kerr.InvalidConfig, "(a -> b -> a)")
		}
	})
}

func TestDeliveryNeedsGregorOnEveryBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()
		cluster.CreateTopic("a", []int32{0})
		cluster.CreateTopic("b", []int32{0})
		c := cluster.Brokers[0].Dial()
		wantAltered(t, deliver(c, "a", "b"))
		cluster.Brokers[0].Change(brokertest.UnreachableBroker(brokertest.Neighbour))
		wantAltered(t, deliver(c, "a", ""))
		wantResult(t, deliver(c, "a", "b"), kerr.InvalidConfig, "broker 7 runs Apache Kafka")
	})
}

func TestDeliveryNeedsRights(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)
		admin, alice := b.DialAs("admin"), b.DialAs("alice")
		allow := func(topic string, ops ...kmsg.ACLOperation) {
			for _, op := range ops {
				kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, &kmsg.CreateACLsRequest{
					Creations: []kmsg.CreateACLsRequestCreation{{
						ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: acl.Literal,
						Principal: "User:alice", Host: "*", Operation: op, PermissionType: acl.Allow,
					}},
				})
			}
		}
		for _, name := range []string{"mine", "shared", "hidden"} {
			admin.CreateTopic(name, 1)
		}
		denied := kerr.TopicAuthorizationFailed
		allow("mine", kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationDelete)
		allow("shared", kmsg.ACLOperationWrite)
		wantResult(t, deliver(alice, "mine", "shared"), denied, "")
		allow("mine", kmsg.ACLOperationRead)
		hidden, missing := deliver(alice, "mine", "hidden"), deliver(alice, "mine", "missing")
		wantResult(t, hidden, denied, "")
		if strings.ReplaceAll(hidden, "hidden", "missing") != missing {
			t.Errorf("a hidden target gives %q, a missing one %q", hidden, missing)
		}
		allow("new", kmsg.ACLOperationCreate, kmsg.ACLOperationRead)
		wantResult(t, createAll(alice, false, kafkatest.NewTopic("new", 1, 1, deliverTo, "hidden"))["new"], denied, "")
		wantAltered(t, deliver(alice, "mine", "shared"))

		wantAltered(t, deliver(admin, "mine", "hidden"))
		wantResult(t, alice.IncrementalAlter(kafkatest.TopicResource, "mine", false,
			kafkatest.Set("gregor.deliver.after.ms", "1")), denied, "")
		wantAltered(t, alice.IncrementalAlter(kafkatest.TopicResource, "mine", false, kafkatest.Set("retention.ms", "1")))
		wantAltered(t, deliver(alice, "mine", ""))

		wantAltered(t, deliver(admin, "hidden", "mine"))
		wantAltered(t, deliver(admin, "shared", "hidden"))
		wantResult(t, deliver(alice, "mine", "shared"), kerr.InvalidConfig, "(mine -> shared -> another topic -> mine)")
		r := kafkatest.Do[*kmsg.DeleteTopicsResponse](alice, 6, kafkatest.DeleteTopicsRequest("mine")).Topics[0]
		wantResult(t, fmt.Sprint(r.ErrorCode, " ", kafkatest.Text(r.ErrorMessage)),
			kerr.PolicyViolation, "while another topic")
	})
}

func TestProgressOfDeliveryIsProtected(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.CreateTopic("b", 1)
		c.CreateTopic("a", 1, deliverTo, "b")
		waittest.For(t, func() bool { return b.Topic(replica.DeliveryTopic) != nil })
		wantResult(t, c.AlterConfigs(kafkatest.TopicResource, replica.DeliveryTopic, false, "segment.ms", "5"),
			kerr.InvalidConfig, "cleanup.policy=compact")
		deleted := func(topics ...any) int16 {
			req := kafkatest.DeleteTopicsRequest(topics...)
			return kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, req).Topics[0].ErrorCode
		}
		kafkatest.WantCode(t, "while a topic delivers", deleted(replica.DeliveryTopic), kerr.PolicyViolation)
		kafkatest.WantCode(t, "with the last such topic", deleted(replica.DeliveryTopic, "a"), nil)
	})
}
