package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// writeFirstBatch sends the first batch of an idempotent producer, or of a plain one for the id -1.
func writeFirstBatch(b *brokertest.Replicated, version, acks int16, producerID int64) *brokertest.Exchange {
	record := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
	records := kafkatest.Batch(b.T, batch.None, record)
	if producerID >= 0 {
		records = kafkatest.ProducerBatch(b.T, batch.None, producerID, 0, 0, record)
	}
	r := kafkatest.ProduceRequest(brokertest.ReplicatedTopic, 0, acks, records)
	r.TimeoutMillis, r.Topics[0].TopicID = 3_600_000, b.Topic(brokertest.ReplicatedTopic).ID
	return b.Call(version, r)
}

func wantResult(
	t testing.TB, c *brokertest.Exchange, want *kerr.Error, offset int64,
) kmsg.ProduceResponseTopicPartition {
	t.Helper()
	got := c.Response().(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	kafkatest.WantCode(t, "produce", got.ErrorCode, want)
	if got.BaseOffset != offset {
		t.Errorf("base offset is %d, want %d", got.BaseOffset, offset)
	}
	return got
}

func TestAcksAllWaitsForISR(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	first := writeFirstBatch(b, 9, -1, 5)
	b.AwaitSync()
	duplicate := writeFirstBatch(b, 9, -1, 5).WantWaiting("the original is not committed")
	b.Claim(1, 1)
	first.WantWaiting("a follower lacks the batch")
	b.Claim(1, 2)
	wantResult(t, first, nil, 0)
	wantResult(t, duplicate, nil, 0)
	wantResult(t, writeFirstBatch(b, 9, -1, 5), nil, 0)

	got := wantResult(t, writeFirstBatch(b, 9, -1, -1).Expire(), kerr.RequestTimedOut, -1)
	if text := kafkatest.Text(got.ErrorMessage); !strings.Contains(text, "in-sync replicas [0 1 2]") {
		t.Errorf("message is %q", text)
	}
	wantResult(t, writeFirstBatch(b, 9, -1, -1).Interrupt(), kerr.NotLeaderForPartition, -1)
}

func TestWaitSurvivesNewEpochOfSameLeader(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	call := writeFirstBatch(b, 9, -1, -1)
	b.Elect(0, 2, 0, 1)
	call.WantWaiting("a follower lacks the batch")
	b.Claim(1, 1)
	wantResult(t, call, nil, 0)
}

// The offset may hold another leader's record by the time that the high watermark passes it.
func TestLaterHighWatermarkAcknowledgesNothing(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	calls := []*brokertest.Exchange{writeFirstBatch(b, 9, -1, 5), writeFirstBatch(b, 9, -1, 5), writeFirstBatch(b, 9, -1, 5)}
	b.AwaitSync()
	b.Elect(1, 2, 0, 1, 2)
	brokertest.Must(t, b.Partition().Leadership().Follower.SetHighWatermark(1))
	waittest.For(t, func() bool { return b.Partition().Log.HighWatermark() == 1 })
	wantResult(t, calls[0], kerr.NotLeaderForPartition, -1)
	wantResult(t, calls[1], kerr.NotLeaderForPartition, -1)
	wantResult(t, writeFirstBatch(b, 9, -1, 5), kerr.NotLeaderForPartition, -1)

	b.Elect(0, 3, 0, 1, 2)
	wantResult(t, calls[2], kerr.NotLeaderForPartition, -1)
	wantResult(t, writeFirstBatch(b, 9, -1, 5), nil, 0) // the retry finds that the batch has survived
}

func TestMinInsyncReplicas(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
	call := writeFirstBatch(b, 9, -1, -1)
	b.Elect(0, 2, 0)
	wantResult(t, call, kerr.NotEnoughReplicasAfterAppend, -1)

	got := wantResult(t, writeFirstBatch(b, 9, -1, -1), kerr.NotEnoughReplicas, -1)
	text := kafkatest.Text(got.ErrorMessage)
	if got.LogStartOffset != 0 || !strings.Contains(text, "min.insync.replicas") {
		t.Errorf("log start is %d, message %q", got.LogStartOffset, text)
	}
	wantResult(t, writeFirstBatch(b, 9, 1, -1), nil, 1)

	// The setting is bounded by the number of replicas.
	b.SetTopicConfig(brokertest.ReplicatedTopic, "min.insync.replicas", "5")
	b.Elect(0, 3, 0, 1, 2)
	call = writeFirstBatch(b, 9, -1, -1)
	b.Commit(3)
	wantResult(t, call, nil, 2)
}

func TestAcksOneWaitsDuringTransfer(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	wantResult(t, writeFirstBatch(b, 9, 1, -1), nil, 0)
	b.Partition().BeginTransfer(time.Hour)
	replicated := writeFirstBatch(b, 9, 1, -1).WantWaiting("during a transfer")
	b.Commit(2)
	wantResult(t, replicated, nil, 1)
	lost := writeFirstBatch(b, 9, 1, -1).WantWaiting("during a transfer")
	b.Elect(1, 2, 0, 1, 2)
	wantResult(t, lost, kerr.NotLeaderForPartition, -1)
}

func TestProduceLeaderHints(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	want := func(what string, c *brokertest.Exchange, leader, epoch int32) {
		t.Helper()
		resp := c.Response().(*kmsg.ProduceResponse)
		got := resp.Topics[0].Partitions[0]
		kafkatest.WantCode(t, what, got.ErrorCode, kerr.NotLeaderForPartition)
		if got.CurrentLeader.LeaderID != leader || got.CurrentLeader.LeaderEpoch != epoch {
			t.Errorf("%s: leader is %+v, want %d and %d", what, got.CurrentLeader, leader, epoch)
		}
		if leader < 0 && len(resp.Brokers) > 0 || leader >= 0 && (len(resp.Brokers) != 1 ||
			resp.Brokers[0].Port != b.Cluster().Snapshot().Brokers[leader].Node.Endpoints[0].Port) {
			t.Errorf("%s: endpoints are %+v", what, resp.Brokers)
		}
	}
	pending := writeFirstBatch(b, 13, -1, -1)
	b.SetTopicConfig(brokertest.ReplicatedTopic, "gregor.write.enabled", "false")
	want("closed partition", writeFirstBatch(b, 10, 1, -1), -1, -1)
	b.SetTopicConfig(brokertest.ReplicatedTopic, "gregor.write.enabled", "true")
	b.Elect(2, 2, 0, 1, 2)
	want("waiting request", pending, 2, 2)
	want("version 10", writeFirstBatch(b, 10, 1, -1), 2, 2)
	want("version 9", writeFirstBatch(b, 9, 1, -1), -1, -1)
	b.Elect(replica.NoLeader, 3, 2)
	want("no leader", writeFirstBatch(b, 10, 1, -1), -1, -1)
}

// A write that waits for a sync which never comes is answered when the log closes.
func TestWaitEndsWhenLogCloses(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	call := writeFirstBatch(b, 9, -1, -1).WantWaiting("followers lack the batch")
	b.Kill()
	wantResult(t, call, kerr.NotLeaderForPartition, -1)
}

func TestStopDoesNotWaitForFollowers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	c := b.Dial()
	r := kafkatest.ProduceRequest(brokertest.ReplicatedTopic, 0, -1, kafkatest.Batch(t, batch.None, kafkatest.Record{}))
	r.Version, r.TimeoutMillis = 9, 3_600_000
	c.Send(r)
	c.Send(r)
	waittest.For(t, func() bool { return b.Partition().Log.EndOffset() == 2 })
	b.Stop()
	for _, correlation := range []int32{1, 2} {
		got := c.Receive(r, correlation).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "at the stop", got.ErrorCode, kerr.NotLeaderForPartition)
	}
}
