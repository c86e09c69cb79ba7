package integration_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// sequenceSender returns a function that sends batches of one producer on one connection, and checks their result.
func sequenceSender(b *brokertest.Broker, topic string) func(want *kerr.Error, sequences ...int32) {
	client := b.Dial()
	return func(want *kerr.Error, sequences ...int32) {
		b.T.Helper()
		for _, sequence := range sequences {
			record := kafkatest.NewRecord("k", fmt.Sprint(sequence), kafkatest.NowMillis())
			got := client.Produce(topic, 0, kafkatest.ProducerBatch(b.T, batch.None, 7, 0, sequence, record))
			kafkatest.WantCode(b.T, fmt.Sprint("sequence ", sequence), got.ErrorCode, want)
		}
	}
}

func TestGapBehindATemporaryErrorIsRetriable(t *testing.T) {
	for want, interrupt := range map[*kerr.Error]func(*brokertest.Replicated){
		kerr.NotEnoughReplicas: func(b *brokertest.Replicated) {
			b.SetTopicConfig(brokertest.ReplicatedTopic, "min.insync.replicas", "2")
		},
		kerr.NotLeaderForPartition: func(b *brokertest.Replicated) { b.Elect(1, 3, 0, 1) },
	} {
		t.Run(want.Message, func(t *testing.T) {
			b := brokertest.StartReplicated(t, broker.Config{})
			leadAlone := func(epoch int32) {
				b.SetTopicConfig(brokertest.ReplicatedTopic, "min.insync.replicas", "1")
				b.Elect(0, epoch, 0)
			}
			leadAlone(2)
			send := sequenceSender(b.Broker, brokertest.ReplicatedTopic)
			send(nil, math.MaxInt32-1)
			interrupt(b)
			send(want, math.MaxInt32-1, math.MaxInt32)
			leadAlone(4)
			send(kerr.NotEnoughReplicas, 0, 1)
			send(nil, math.MaxInt32-1, math.MaxInt32, 0, 1)
			if end := b.Partition().Log.EndOffset(); end != 4 {
				t.Errorf("the log has %d records, want 4", end)
			}
			send(kerr.OutOfOrderSequenceNumber, 3)
		})
	}
}

// A log accepts any sequence from a producer that it does not know.
func TestLaterBatchOfANewProducerDoesNotOvertakeARefusedOne(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	for topic, first := range map[string]int32{"new": 0, "expired": 40} {
		send := sequenceSender(b, topic)
		send(kerr.UnknownTopicOrPartition, first)
		b.Dial().CreateTopic(topic, 1)
		send(kerr.NotEnoughReplicas, first+1)
		send(nil, first, first+1)
	}
}

func TestGapThatTheProducerLeavesIsReportedAtItsRetry(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	b.Dial().CreateTopic("t", 1)
	send := sequenceSender(b, "t")
	send(nil, 0)
	b.SetTopicConfig("t", "gregor.write.enabled", "false")
	send(kerr.NotLeaderForPartition, 1)
	b.SetTopicConfig("t", "gregor.write.enabled", "true")
	send(kerr.NotEnoughReplicas, 2, 3)
	send(kerr.OutOfOrderSequenceNumber, 2, 3)
}
