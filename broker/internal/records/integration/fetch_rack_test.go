package integration_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func rackFetch(b *brokertest.Replicated, rack string, offset int64) *kmsg.FetchRequest {
	r := consumerFetch(b, offset)
	r.Rack = rack
	return r
}

// startFollower starts a broker that follows broker 1 under epoch 2, and has the offsets 0 and 1.
func startFollower(t *testing.T) *brokertest.Replicated {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(2)
	b.Elect(1, 2, 0, 1, 2)
	return b
}

func wantRedirect(t *testing.T, got kmsg.FetchResponseTopicPartition, to int32) {
	t.Helper()
	if got.ErrorCode != 0 || got.PreferredReadReplica != to || len(got.RecordBatches) > 0 {
		t.Errorf("want a redirect to broker %d, got %+v", to, got)
	}
}

func TestConsumerWithRackFallsBehindLogStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startRacks(t)
		writeToCluster(c, "first")
		var source lastSource
		client := newClient(t, c, kgo.Rack("rack2"), kgo.WithHooks(&source))
		roundTrip(t, client, "a")
		roundTrip(t, client, "b")
		trim := kafkatest.DeleteRecordsRequest(topic, 0, 2)
		trim.TimeoutMillis = int32(kafkatest.Timeout.Milliseconds())
		trimmed := kafkatest.Do[*kmsg.DeleteRecordsResponse](c.Brokers[1].Dial(), 2, trim).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "trimming", trimmed.ErrorCode, nil)

		client.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: 1}}})
		ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Timeout)
		defer cancel()
		fetches := client.PollFetches(ctx)
		brokertest.Must(t, fetches.Err())
		if got := fetches.Records()[0].Offset; got != 2 {
			t.Errorf("the consumer goes on at offset %d, want the log start", got)
		}
		roundTrip(t, client, "c")
		if got := source.Load(); got != 2 {
			t.Errorf("after the reset, the records come from broker %d", got)
		}
	})
}

func TestFollowerReturnsConsumerToLeader(t *testing.T) {
	cases := map[string]func(*testing.T, *brokertest.Replicated) *kmsg.FetchRequest{
		"beyond its end": func(_ *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			return rackFetch(b, "rack0", 3)
		},
		"diverging": func(_ *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			r := rackFetch(b, "rack0", 3)
			requested(r).LastFetchedEpoch = 1
			return r
		},
		"stopped": func(t *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			kafkatest.WantCode(t, "stopping", b.Dial().AsController().StopReplica(3, topic, 0, 2, false), nil)
			return rackFetch(b, "rack0", 0)
		},
		"reassigned": func(_ *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			moved := controller.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 3}
			b.Apply(replica.Update{
				Name: topic, ID: b.Topic(topic).ID, Config: map[string]string{}, Lead: true, Complete: true,
				Partitions: map[int32]replica.PartitionUpdate{0: {Partition: moved}},
			})
			return rackFetch(b, "rack0", 0)
		},
		"shortened segment": func(t *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			brokertest.Must(t, os.Truncate(filepath.Join(b.Partition().Log.Dir(), "00000000000000000000.log"), 0))
			return rackFetch(b, "rack0", 1)
		},
		"closed log": func(t *testing.T, b *brokertest.Replicated) *kmsg.FetchRequest {
			brokertest.Must(t, b.Partition().Log.Close())
			return rackFetch(b, "rack0", 0)
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			b := startFollower(t)
			r := prepare(t, b)
			wantRedirect(t, fetched(b.Call(12, r)), 1)

			// Without an epoch the consumer may take this broker for the leader. Only an error makes it ask again.
			requested(r).CurrentLeaderEpoch = replica.NoEpoch
			for range 2 {
				kafkatest.WantCode(t, "without an epoch", fetched(b.Call(12, r)).ErrorCode, kerr.NotLeaderForPartition)
				wantRedirect(t, fetched(b.Call(12, r)), 1)
			}
		})
	}
}

func TestFollowerKeepsErrorsThatRedirectCannotCure(t *testing.T) {
	b := startFollower(t)
	want := func(what string, r *kmsg.FetchRequest, code *kerr.Error) {
		t.Helper()
		for range 2 {
			kafkatest.WantCode(t, what, fetched(b.Call(12, r)).ErrorCode, code)
		}
	}
	want("no rack", rackFetch(b, "", 3), kerr.NotLeaderForPartition)
	r := rackFetch(b, "rack0", 0)
	requested(r).CurrentLeaderEpoch = 1
	want("an older epoch", r, kerr.FencedLeaderEpoch)
	requested(r).CurrentLeaderEpoch = 3
	want("a newer epoch", r, kerr.UnknownLeaderEpoch)
	requested(r).Partition = 9
	want("an unknown partition", r, kerr.UnknownTopicOrPartition)
	b.Elect(replica.NoLeader, 3, 1)
	want("no leader", rackFetch(b, "rack0", 0), kerr.NotLeaderForPartition)
}

// A follower would report its high watermark as the end, although the last leader may have acknowledged more.
func TestNewLeaderKeepsConsumerUntilItIsSureOfItsEnd(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "replica.selector.class", rackAwareSelector)
	b.Write("a", "b")
	b.Commit(1)
	b.Elect(1, 2, 0, 1, 2)
	b.Elect(0, 3, 0, 1, 2)
	b.Claim(2, 1)
	wantRecords(t, fetched(b.Call(12, rackFetch(b, "rack1", 0))), "a", 1)
	b.Commit(2)
	wantRedirect(t, fetched(b.Call(12, rackFetch(b, "rack1", 1))), 1)
}

// The follower may be in sync and still be unable to read the offset, for example from a damaged segment.
func TestLeaderServesConsumerThatFollowerHasReturned(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "replica.selector.class", rackAwareSelector)
	b.Write("a")
	b.Commit(1)
	wantRedirect(t, fetched(b.Call(12, rackFetch(b, "rack1", 0))), 1)
	wantRecords(t, fetched(b.Call(12, rackFetch(b, "rack1", 0))), "a", 1)
	wantRedirect(t, fetched(b.Call(12, rackFetch(b, "rack1", 1))), 1)
}
