package integration_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// startThree starts three brokers with one partition in each internal topic and in topic "out", all with three replicas.
func startThree(t testing.TB) *brokertest.Cluster {
	c := brokertest.StartCluster(t, 3, kafkatest.QuickGroups("offsets.topic.num.partitions", "1",
		"transaction.state.log.num.partitions", "1", "offsets.commit.timeout.ms", "600000")...)
	client := c.Controller().Dial()
	for _, keyType := range []int8{coordinator.GroupKey, coordinator.TransactionKey} {
		waittest.For(t, func() bool { _, _, code := client.Coordinator(4, keyType, "k"); return code == 0 })
	}
	first := c.Leader(replica.TransactionsTopic, 0).NodeID()
	c.CreateTopic("out", []int32{first, (first + 1) % 3, (first + 2) % 3}, "min.insync.replicas", "2")
	for _, b := range c.Brokers {
		waittest.For(t, func() bool { return b.Topic("out") != nil && b.Topic(replica.TransactionsTopic) != nil })
	}
	return c
}

// coordinatorOf connects to the leader of an internal topic once it has loaded it.
func coordinatorOf(c *brokertest.Cluster, topic string) *kafkatest.Client {
	b := c.Leader(topic, 0)
	waittest.For(c.T, func() bool {
		if topic == replica.OffsetsTopic {
			_, err := b.Groups().Find("g")
			return err == nil
		}
		_, err := b.Transactions().Find("t")
		return err == nil
	})
	return b.Dial()
}

func TestGroupSurvivesItsCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startThree(t)
		client := coordinatorOf(c, replica.OffsetsTopic)
		member := client.Member("g")
		kafkatest.WantCode(t, "commit", client.CommitOffset("simple", "out", 5), nil)
		c.Leader(replica.OffsetsTopic, 0).Kill()

		client = coordinatorOf(c, replica.OffsetsTopic)
		if got := client.FetchOffset("simple", "out"); got.ErrorCode != 0 || got.Offset != 5 {
			t.Errorf("offset %+v", got)
		}
		commit := kafkatest.OffsetCommitRequest("g", "out", 0, 6)
		commit.Generation, commit.MemberID = member.Generation, member.MemberID
		code := kafkatest.Do[*kmsg.OffsetCommitResponse](client, 8, commit).Topics[0].Partitions[0].ErrorCode
		kafkatest.WantCode(t, "commit in the same generation", code, nil)
	})
}

// The coordinator also leads the partition that the transaction writes to.
func TestTransactionSurvivesItsCoordinator(t *testing.T) {
	for name, decided := range map[string]bool{"open": false, "decided": true} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startThree(t)
			p := coordinatorOf(c, replica.TransactionsTopic).InitTxn("t", false)
			kafkatest.WantCode(t, "add", p.AddPartitions("out", 0), nil)
			kafkatest.WantCode(t, "add offsets", p.AddOffsets("g"), nil)
			kafkatest.WantCode(t, "write", p.Write(9, "out", 0, "v"), nil)
			q := *p
			q.Client = coordinatorOf(c, replica.OffsetsTopic)
			kafkatest.WantCode(t, "offset commit", q.CommitTxnOffset(3, "g", "out", 1), nil)
			if decided {
				kafkatest.WantCode(t, "commit", p.End(true), nil)
			}
			c.Leader(replica.TransactionsTopic, 0).Kill()

			p.Client = coordinatorOf(c, replica.TransactionsTopic)
			leader := c.Leader("out", 0)
			if !decided {
				q.Client = leader.Dial()
				kafkatest.WantCode(t, "repeated write", q.Write(9, "out", 0, "v"), nil)
				kafkatest.WantCode(t, "commit", p.End(true), nil)
			}
			kafkatest.WantCode(t, "abort", p.End(false), kerr.InvalidTxnState)
			groups := coordinatorOf(c, replica.OffsetsTopic)
			waittest.For(t, func() bool {
				return groups.FetchOffset("g", "out").Offset == 1 && leader.LastStable("out", 0) >= 2
			})
			if got := leader.Dial().CommittedValues("out", 0); len(got) != 1 {
				t.Errorf("values %q", got)
			}
		})
	}
}

func TestKgoTransactionsThroughFailover(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startThree(t)
		ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Timeout)
		defer cancel()
		client := brokertest.NewClient(t, kgo.SeedBrokers(c.Brokers[0].Addr(), c.Brokers[1].Addr(), c.Brokers[2].Addr()),
			kgo.TransactionalID("t"), kgo.DefaultProduceTopic("out"), kgo.MetadataMinAge(10*time.Millisecond),
			kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.RequestRetries(1000))
		const transactions = 6
		for i := range transactions {
			brokertest.Must(t, client.BeginTransaction(), client.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr())
			if i == transactions/2 {
				c.Leader(replica.TransactionsTopic, 0).Kill()
			}
			brokertest.Must(t, client.ProduceSync(ctx, kgo.StringRecord("b")).FirstErr())
			brokertest.Must(t, client.EndTransaction(ctx, kgo.TryCommit))
		}
		leader := c.Leader("out", 0)
		stored := leader.Partition("out", 0).Log
		waittest.Until(t, func() error { return waittest.Equal(stored.LastStable(), stored.EndOffset()) })
		if got := leader.Dial().CommittedValues("out", 0); len(got) != 2*transactions {
			t.Errorf("values %q", got)
		}
	})
}
