package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
)

func TestInternalTopicsAreCreatedWithTheRightsOfTheMember(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, quickStreams(append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin",
			"auto.create.topics.enable", "false")...)...).OnZooKeeper().StartAll()
		admin, other := cluster.Controller().DialAs("admin"), cluster.Brokers[1-cluster.Controller().NodeID()]
		offsets := kafkatest.NewTopic(replica.OffsetsTopic, -1, -1) // the coordinator is not the controller
		offsets.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{other.NodeID()}}}
		kafkatest.Do[*kmsg.CreateTopicsResponse](admin, 7, kafkatest.CreateTopicsRequest(offsets, kafkatest.NewTopic("t", 4, 1)))

		one := newThread(other.DialAs("alice"), "one", "first", "second")
		waittest.Until(t, func() error { return waittest.Equal(one.heartbeat(), kerr.GroupAuthorizationFailed.Code) })
		allowAlice(admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
		waittest.Until(t, func() error { return waittest.Equal(one.heartbeat(), kerr.TopicAuthorizationFailed.Code) })
		allowAlice(admin, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "*")
		one.awaitStatus("; Unauthorized to CREATE on topics first,second.")
		allowAlice(admin, kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, "first")
		one.awaitStatus("missing: second; Unauthorized to CREATE on topics second.")
		allowAlice(admin, kmsg.ACLOperationCreate, kmsg.ACLResourceTypeCluster, "kafka-cluster")
		settleThreads(one)
		policy := admin.Config(kmsg.ConfigResourceTypeTopic, "second", "cleanup.policy")
		if n := len(admin.DescribeTopic("second").Partitions); n != 4 || !strings.Contains(policy, "compact") {
			t.Errorf("the changelog has %d partitions and the policy %s", n, policy)
		}
	})
}

// A topology must not get around the rights that some settings of a topic need.
func TestInternalTopicCannotDeliverToAForbiddenTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), quickStreams(append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)...)
		admin := b.DialAs("admin")
		admin.FindCoordinator("g")
		admin.CreateTopic("t", 1)
		allowAlice(admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
		allowAlice(admin, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t")
		allowAlice(admin, kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "store")
		one := newThread(b.DialAs("alice"), "one", "store")
		one.changelogs[0].Configs = []kmsg.TopicInfoConfig{{Key: "gregor.deliver.to", Value: "t"}}
		if one.awaitStatus("Creation failed: store ("); !strings.Contains(one.status, "alice") || b.Topic("store") != nil {
			t.Errorf("the status is %s", one.status)
		}
	})
}

func TestCreationOfInternalTopicsIsRetried(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, quickStreams("offsets.topic.replication.factor", "1")...).OnZooKeeper()
		c := cluster.StartWith(0, broker.Config{}).Dial()
		cluster.CreateTopic("t", []int32{0})
		c.FindCoordinator("g")
		one := newThread(c, "one", "store")
		one.changelogs[0].ReplicationFactor = 2
		one.awaitStatus("missing: store; Creation failed: store (")
		for _, state := range []string{"NotReady", "not_ready"} {
			r := &kmsg.ListGroupsRequest{StatesFilter: []string{state}}
			if groups := kafkatest.Do[*kmsg.ListGroupsResponse](c, 5, r).Groups; len(groups) != 1 {
				t.Errorf("the groups in the state %s are %v", state, groups)
			}
		}
		cluster.Start(1)
		if settleThreads(one); one.status != "[]" {
			t.Errorf("the status is still %s", one.status)
		}
	})
}

func TestInternalTopicsCountAgainstTheQuota(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t, quickStreams()...)
		c.SetQuota(quota.Default, quota.Mutation, 0.001)
		one := newThread(c, "one", "first", "second")
		one.awaitStatus("missing: second; Creation failed: second (The throttling quota has been exceeded.).")

		// The group pauses, however often its members ask.
		c.SetQuota(quota.Default, quota.Mutation, 1e9)
		for range 200 {
			one.heartbeat()
		}
		if b.Topic("second") != nil {
			t.Error("the topic was requested again at once")
		}
	})
}
