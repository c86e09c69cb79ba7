package integration_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// start starts three nodes with small internal topics, and creates the topic "t" with the defaults.
func start(t testing.TB, settings ...string) *brokertest.Cluster {
	t.Helper()
	q := brokertest.StartCluster(t, 3, append([]string{
		"group.initial.rebalance.delay.ms", "0", "offsets.topic.num.partitions", "1",
		"transaction.state.log.num.partitions", "1", "share.coordinator.state.topic.num.partitions", "1",
	}, settings...)...)
	createTopic(t, q, "t", nil)
	return q
}

func createTopic(t testing.TB, q *brokertest.Cluster, name string, config map[string]*string) {
	t.Helper()
	_, err := kadm.NewClient(connect(t, q)).CreateTopic(limited(t), -1, -1, config, name)
	brokertest.Must(t, err)
}

func limited(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func connect(t testing.TB, q *brokertest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client := brokertest.NewClient(t, append([]kgo.Opt{
		kgo.SeedBrokers(q.Addrs...), kgo.MetadataMinAge(20 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.RequestRetries(5000),
		kgo.RetryTimeout(kafkatest.Timeout), kgo.FetchMaxWait(100 * time.Millisecond), kgo.DisableClientMetrics(),
	}, options...)...)
	return client
}

func quorumProduce(t testing.TB, client *kgo.Client, topic, value string) {
	t.Helper()
	brokertest.Must(t, client.ProduceSync(limited(t), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
}

// wantValues fails the test unless these are the next records that a consumer gets.
func wantValues(t testing.TB, consumer *kgo.Client, want ...string) {
	t.Helper()
	ctx := limited(t)
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("consumed %q, want %q", got, want)
	}
}

// wantReplicated fails the test unless a topic has three replicas and needs two of them.
func wantReplicated(t testing.TB, q *brokertest.Cluster, topic string) {
	t.Helper()
	p := q.Leader(topic, 0).Partition(topic, 0)
	if replicas, minISR := len(p.Leadership().Replicas), p.Topic.Config().MinInsyncReplicas; replicas != 3 || minISR != 2 {
		t.Errorf("%s has %d replicas and min.insync.replicas=%d", topic, replicas, minISR)
	}
}

func TestNewClusterHasReplicatedDefaults(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		wantReplicated(t, q, "t")
		if level := brokertest.Part[*features.Levels](q.Brokers[0]).Level("transaction.version"); level != 2 {
			t.Errorf("transaction.version is %d, as if an Apache Kafka could join", level)
		}
		for _, b := range q.Brokers {
			if b.ClusterID() != q.Brokers[0].ClusterID() {
				t.Errorf("node %d has cluster id %s, and node 0 has %s", b.NodeID(), b.ClusterID(), q.Brokers[0].ClusterID())
			}
		}
	})
}

func TestWritesContinueAfterTheControllerIsKilled(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		controller := q.Controller()
		id := controller.NodeID()
		q.CreateTopic("led", []int32{id, (id + 1) % 3, (id + 2) % 3})
		producer := connect(t, q)
		quorumProduce(t, producer, "led", "before")
		controller.Kill()
		quorumProduce(t, producer, "led", "after")
		q.Start(id)
		q.WaitForISR("led", 0, 0, 1, 2)
		wantValues(t, connect(t, q, kgo.ConsumeTopics("led")), "before", "after")
	})
}

func TestPartitionIsServedWithoutAMajority(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.CreateTopic("own", []int32{0})
		q.Brokers[1].Kill()
		q.Brokers[2].Kill()
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
		kafkatest.WantCode(t, "producing", q.Brokers[0].Dial().Produce("own", 0, records).ErrorCode, nil)
	})
}

func TestAllNodesRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		clusterID := q.Brokers[0].ClusterID()
		quorumProduce(t, connect(t, q), "t", "first")
		q.StopAll()
		q.StartAll()
		quorumProduce(t, connect(t, q), "t", "second")
		for _, b := range q.Brokers {
			b.Kill()
		}
		q.StartAll()
		wantValues(t, connect(t, q, kgo.ConsumeTopics("t")), "first", "second")
		if got := q.Brokers[2].ClusterID(); got != clusterID {
			t.Errorf("the cluster id has changed from %s to %s", clusterID, got)
		}
	})
}

func TestGroupsAndTransactionsSurviveTheirCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		producer := connect(t, q, kgo.TransactionalID("x"))
		transact := func(value string, end kgo.TransactionEndTry) {
			brokertest.Must(t, producer.BeginTransaction())
			quorumProduce(t, producer, "t", value)
			brokertest.Must(t, producer.EndTransaction(limited(t), end))
		}
		group := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
		transact("aborted", kgo.TryAbort)
		transact("first", kgo.TryCommit)
		consumer := connect(t, q, group...)
		wantValues(t, consumer, "first")
		brokertest.Must(t, consumer.CommitUncommittedOffsets(limited(t)))
		consumer.Close()
		wantReplicated(t, q, "__consumer_offsets")
		wantReplicated(t, q, "__transaction_state")

		q.Leader("__consumer_offsets", 0).Kill()
		transact("second", kgo.TryCommit)
		wantValues(t, connect(t, q, group...), "second")
	})
}

func TestShareGroups(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.Controller().Dial().MustAlter(kmsg.ConfigResourceTypeGroupConfig, "s", kafkatest.Set("share.auto.offset.reset", "earliest"))
		quorumProduce(t, connect(t, q), "t", "job")
		wantValues(t, connect(t, q, kgo.ShareGroup("s"), kgo.ConsumeTopics("t")), "job")
		wantReplicated(t, q, "__share_group_state")
	})
}

func TestDelayedDelivery(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		createTopic(t, q, "later", map[string]*string{"gregor.deliver.to": new("t"), "gregor.deliver.after.ms": new("50")})
		quorumProduce(t, connect(t, q), "later", "due")
		wantValues(t, connect(t, q, kgo.ConsumeTopics("t")), "due")
	})
}

func TestDynamicSettingsReachAllNodesAndSurviveARestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.Brokers[1].Dial().MustAlter(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set("log.retention.ms", "123456789"))
		applied := func(b *brokertest.Broker) bool { return b.Settings().Defaults.RetentionMs == 123456789 }
		for _, b := range q.Brokers {
			waittest.For(t, func() bool { return applied(b) })
		}
		q.Brokers[2].Stop()
		if q.Start(2); !applied(q.Brokers[2]) {
			t.Error("the setting is gone after the restart")
		}
	})
}

func TestACLsReachAllNodes(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, append(brokertest.WithUsers("admin", "alice"), "super.users", "User:admin",
			"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
		mayDescribe := func(alice *kafkatest.Client) bool {
			return kafkatest.Do[*kmsg.DescribeACLsResponse](alice, 2, &kmsg.DescribeACLsRequest{
				ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
				Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
			}).ErrorCode == 0
		}
		if mayDescribe(q.Brokers[0].DialAs("alice")) {
			t.Error("alice is allowed without an ACL")
		}
		created := kafkatest.Do[*kmsg.CreateACLsResponse](q.Brokers[1].DialAs("admin"), 2, &kmsg.CreateACLsRequest{
			Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", Principal: "User:alice", Host: "*",
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationDescribe,
				PermissionType: kmsg.ACLPermissionTypeAllow,
			}},
		})
		kafkatest.WantCode(t, "creating the ACL", created.Results[0].ErrorCode, nil)
		for _, b := range q.Brokers {
			alice := b.DialAs("alice")
			waittest.For(t, func() bool { return mayDescribe(alice) })
		}
	})
}
