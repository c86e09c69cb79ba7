package integration_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func loggingTo(logs *kafkatest.LogBuffer) broker.Config {
	return broker.Config{Logger: slog.New(slog.NewTextHandler(logs, nil))}
}

// awaitCoordinator asks a broker for a coordinator until there is one, and returns the topic that it made.
func awaitCoordinator(b *brokertest.Broker, keyType int8, topic string) *replica.Topic {
	c := b.Dial()
	waittest.For(b.T, func() bool { _, _, code := c.Coordinator(4, keyType, "k"); return code == 0 })
	return b.Topic(topic)
}

func replicasOf(t *replica.Topic, partition int32) int {
	return len(t.Partition(partition).Leadership().Replicas)
}

func TestDefaultFactorOfInternalTopicsIsLowered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1").OnZooKeeper()
		var logs kafkatest.LogBuffer
		txns := awaitCoordinator(c.StartWith(0, loggingTo(&logs)), coordinator.TransactionKey, replica.TransactionsTopic)
		if n, minISR := replicasOf(txns, 0), txns.Config().MinInsyncReplicas; n != 1 || minISR != 1 {
			t.Errorf("one broker: %d replicas, min ISR %d", n, minISR)
		}
		// The second broker has to ask the controller.
		offsets := awaitCoordinator(c.StartWith(1, loggingTo(&logs)), coordinator.GroupKey, replica.OffsetsTopic)
		if n := replicasOf(offsets, 0); n != 2 {
			t.Errorf("two brokers: %d replicas", n)
		}
		for _, topic := range []string{replica.TransactionsTopic, replica.OffsetsTopic} {
			if !strings.Contains(logs.String(), "gregor topic replicas 3 "+topic) {
				t.Errorf("the log does not say how to raise the factor of %s:\n%s", topic, &logs)
			}
		}
	})
}

func TestChosenFactorsWaitForBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "transaction.state.log.num.partitions", "1",
			"transaction.state.log.replication.factor", "2", "default.replication.factor", "2").OnZooKeeper()
		var logs kafkatest.LogBuffer
		first := c.StartWith(0, loggingTo(&logs))
		client := first.Dial()
		_, _, code := client.Coordinator(4, coordinator.TransactionKey, "k")
		kafkatest.WantCode(t, "coordinator", code, kerr.CoordinatorNotAvailable)
		if !strings.Contains(logs.String(), "transaction.state.log.replication.factor=2 needs 2 brokers") {
			t.Errorf("the log does not say why:\n%s", &logs)
		}
		create := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("t", 1, -1))
		code = kafkatest.Do[*kmsg.CreateTopicsResponse](client, 7, create).Topics[0].ErrorCode
		kafkatest.WantCode(t, "default factor", code, kerr.InvalidReplicationFactor)

		c.Start(1)
		txns := awaitCoordinator(first, coordinator.TransactionKey, replica.TransactionsTopic)
		if n, minISR := replicasOf(txns, 0), txns.Config().MinInsyncReplicas; n != 2 || minISR != 2 {
			t.Errorf("%d replicas, min ISR %d", n, minISR)
		}
		client.AutoCreate("t")
		grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](client, 3, kafkatest.CreatePartitionsRequest("t", 2))
		kafkatest.WantCode(t, "more partitions", grown.Topics[0].ErrorCode, nil)
		if topic := first.Topic("t"); replicasOf(topic, 0) != 2 || replicasOf(topic, 1) != 2 {
			t.Errorf("%d and %d replicas", replicasOf(topic, 0), replicasOf(topic, 1))
		}
	})
}

func TestFormatWithoutEpochsHasOneReplica(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key, old = "message.format.version", "0.10.2"
		client := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll().Controller().Dial()
		resp := kafkatest.Do[*kmsg.CreateTopicsResponse](client, 7, kafkatest.CreateTopicsRequest(
			kafkatest.NewTopic("old", 1, 2, key, old), kafkatest.NewTopic("single", 1, 1), kafkatest.NewTopic("new", 1, 2)))
		for i, want := range []*kerr.Error{kerr.InvalidReplicationFactor, nil, nil} {
			kafkatest.WantCode(t, resp.Topics[i].Topic, resp.Topics[i].ErrorCode, want)
		}
		if text := kafkatest.Text(resp.Topics[0].ErrorMessage); !strings.Contains(text, "use 0.11 or later") {
			t.Errorf("message %q", text)
		}
		kafkatest.WantCode(t, "changing a replicated topic", client.SetTopicConfig("new", key, old), kerr.InvalidConfig)
		kafkatest.WantCode(t, "changing another", client.SetTopicConfig("single", key, old), nil)
	})
}

func TestReplicatedTopicDoesNotInheritFormatWithoutEpochs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{0, 1})
		for id := range int32(2) {
			c.Brokers[id].Stop()
			c.StartWith(id, broker.Config{}, "log.message.format.version", "0.10.2")
			c.WaitForISR("t", 0, 0, 1)
		}
		client := c.Leader("t", 0).Dial()
		client.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		if magic := client.Fetch("t", 0, 0, 0).RecordBatches[batch.MagicPos]; magic != 2 {
			t.Errorf("the record is stored with magic %d", magic)
		}
	})
}
