package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

const rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

func consumerFetch(b *brokertest.Replicated, offset int64) *kmsg.FetchRequest {
	return b.FollowerFetch(0, -1, offset)
}

func TestConsumerWaitsForHighWatermark(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b", "c")
	b.Commit(1)
	// The consumer may have read offset 1 from an earlier leader.
	call := b.Call(12, waiting(consumerFetch(b, 2))).WantWaiting("above the high watermark")
	b.Commit(2)
	call.WantWaiting("at the high watermark")
	b.Commit(3)
	wantRecords(t, fetched(call), "c", 3)
}

func TestPreferredReadReplica(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "replica.selector.class", rackAwareSelector)
	b.Write("a", "b")
	b.Commit(1)
	b.Claim(2, 2)
	want := func(what string, version int16, rack string, offset int64, replica int32) {
		t.Helper()
		r := consumerFetch(b, offset)
		if r.Rack = rack; replica >= 0 {
			waiting(r)
		}
		got := fetched(b.Call(version, r))
		redirected := replica >= 0 && (len(got.RecordBatches) > 0 || got.HighWatermark != 1)
		if got.ErrorCode != 0 || got.PreferredReadReplica != replica || redirected {
			t.Errorf("%s: got %+v, want replica %d", what, got, replica)
		}
	}
	want("follower's rack", 11, "rack1", 0, 1)
	want("other follower's rack", 18, "rack2", 2, 2)
	want("leader's rack", 11, "rack0", 0, -1)
	want("unknown rack", 11, "rack9", 0, -1)
	want("no rack", 11, "", 0, -1)
	want("follower lacks the offset", 11, "rack1", 2, -1)
	b.Elect(0, 2, 0, 1)
	b.Claim(0, 2)
	want("follower outside the ISR", 11, "rack2", 0, -1)

	b = brokertest.StartReplicated(t, broker.Config{})
	b.Commit(0)
	want("no selector", 11, "rack1", 0, -1)
}

func TestFollowerServesConsumers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(1)
	b.Elect(1, 2, 0, 1, 2)
	wantRecords(t, fetched(b.Call(11, consumerFetch(b, 0))), "a", 1)
	wantRecords(t, fetched(b.Call(4, b.FollowerFetch(4, -2, 0))), "a", 1)
	wantRecords(t, fetched(b.Call(11, consumerFetch(b, 2))), "", 1)
	beyond := fetched(b.Call(11, consumerFetch(b, 3)))
	kafkatest.WantCode(t, "an offset that the leader may have", beyond.ErrorCode, kerr.NotLeaderForPartition)
	beyond = fetched(b.Call(4, b.FollowerFetch(4, -2, 3)))
	kafkatest.WantCode(t, "a tool that compares replicas", beyond.ErrorCode, kerr.OffsetOutOfRange)
	kafkatest.WantCode(t, "version 10", fetched(b.Call(10, consumerFetch(b, 0))).ErrorCode, kerr.NotLeaderForPartition)

	call := b.Call(11, waiting(consumerFetch(b, 1))).WantWaiting("at the high watermark")
	brokertest.Must(t, b.Partition().Leadership().Follower.SetHighWatermark(2))
	wantRecords(t, fetched(call), "b", 2)

	call = b.Call(11, waiting(consumerFetch(b, 2))).WantWaiting("at the high watermark")
	kafkatest.WantCode(t, "stopping", b.Dial().AsController().StopReplica(3, topic, 0, 2, false), nil)
	kafkatest.WantCode(t, "stopped", fetched(call).ErrorCode, kerr.NotLeaderForPartition)
	b.Elect(replica.NoLeader, 3, 1)
	kafkatest.WantCode(t, "no leader", fetched(b.Call(11, consumerFetch(b, 0))).ErrorCode, kerr.NotLeaderForPartition)
}

func TestFollowerServesReadCommitted(t *testing.T) {
	source := brokertest.Start(t, t.TempDir()).Dial()
	source.AutoCreate("txn")
	source.FindTxnCoordinator("id")
	p := source.InitTxn("id", true)
	write := func(value string) {
		code := kafkatest.Retry(t, func() int16 { return p.Write(12, "txn", 0, value) })
		kafkatest.WantCode(t, "writing "+value, code, nil)
	}
	write("aborted")
	kafkatest.WantCode(t, "abort", p.End(false), nil)
	write("committed")
	kafkatest.WantCode(t, "commit", p.End(true), nil)
	write("open")
	source.Produce("txn", 0, oneRecord(t, "later"))

	b := brokertest.StartReplicated(t, broker.Config{})
	b.Elect(1, 2, 0, 1, 2)
	local := b.Partition().Leadership().Follower
	for l := b.Partition().Log; l.EndOffset() < 6; {
		_, err := local.Append(source.Fetch("txn", 0, l.EndOffset(), 0).RecordBatches, log.CopyOptions{})
		brokertest.Must(t, err, local.SetHighWatermark(6))
	}
	waittest.For(t, func() bool { return b.Partition().Log.HighWatermark() == 6 })
	if got := b.Dial().CommittedValues(topic, 0); len(got) != 1 || got[0] != "committed" {
		t.Errorf("got %q", got)
	}
}

func TestFetchLeaderHints(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	stale := consumerFetch(b, 0)
	want := func(what string, version int16, r *kmsg.FetchRequest, leader, epoch int32) {
		t.Helper()
		resp := kafkatest.Do[*kmsg.FetchResponse](b.Dial(), version, r)
		got := resp.Topics[0].Partitions[0]
		if got.ErrorCode == 0 || got.CurrentLeader.LeaderID != leader || got.CurrentLeader.LeaderEpoch != epoch {
			t.Errorf("%s: error %d, leader %+v, want %d/%d", what, got.ErrorCode, got.CurrentLeader, leader, epoch)
		}
		if version < 16 || leader < 0 {
			if len(resp.Brokers) > 0 {
				t.Errorf("%s: endpoints %+v", what, resp.Brokers)
			}
			return
		}
		node := b.Cluster().Snapshot().Brokers[leader].Node
		if len(resp.Brokers) != 1 || resp.Brokers[0].NodeID != leader || resp.Brokers[0].Host != "127.0.0.1" ||
			resp.Brokers[0].Port != node.Endpoints[0].Port || kafkatest.Text(resp.Brokers[0].Rack) != node.Rack {
			t.Errorf("%s: endpoints %+v, want %+v", what, resp.Brokers, node)
		}
	}
	b.Elect(0, 2, 0, 1, 2)
	want("same leader, new epoch", 12, stale, 0, 2)
	b.SetTopicConfig(topic, "gregor.read.enabled", "false")
	want("closed partition", 16, consumerFetch(b, 0), -1, -1)
	b.Elect(2, 3, 0, 1, 2)
	want("version 11", 11, stale, -1, -1)
	want("version 15", 15, stale, 2, 3)
	stale.Topics[0].Partitions = append(stale.Topics[0].Partitions, *requested(stale))
	want("version 16", 16, stale, 2, 3)
	b.Elect(replica.NoLeader, 4, 2)
	want("no leader", 16, stale, -1, -1)
}
