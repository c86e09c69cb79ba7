package integration_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// startRacks starts three brokers in racks of their own, with a topic on all of them that broker 1 leads. Their
// followers wait for so long that whatever they learn must have ended a wait.
func startRacks(t testing.TB) *brokertest.Cluster {
	c := brokertest.NewCluster(t, 3, "replica.selector.class", rackAwareSelector,
		"replica.fetch.wait.max.ms", "600000", "replica.lag.time.max.ms", "3600000",
		"replica.socket.timeout.ms", "3600000").OnZooKeeper()
	for id := range int32(3) {
		c.StartWith(id, broker.Config{}, "broker.rack", fmt.Sprint("rack", id))
	}
	c.CreateTopic(topic, []int32{1, 0, 2})
	return c
}

func writeToCluster(c *brokertest.Cluster, values ...string) {
	c.T.Helper()
	for _, value := range values {
		r := kafkatest.ProduceRequest(topic, 0, -1, oneRecord(c.T, value))
		r.TimeoutMillis = int32(kafkatest.Timeout.Milliseconds())
		got := kafkatest.Do[*kmsg.ProduceResponse](c.Brokers[1].Dial(), 9, r).Topics[0].Partitions[0]
		kafkatest.WantCode(c.T, "writing "+value, got.ErrorCode, nil)
	}
}

func newClient(t testing.TB, c *brokertest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(c.Brokers[0].Addr()),
		kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic))
	client := brokertest.NewClient(t, options...)
	return client
}

// roundTrip produces a record with acks=all and consumes up to it.
func roundTrip(t testing.TB, client *kgo.Client, value string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Timeout)
	defer cancel()
	brokertest.Must(t, client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr())
	for found := false; !found; {
		fetches := client.PollFetches(ctx)
		brokertest.Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { found = found || string(r.Value) == value })
	}
}

// lastSource is the broker from which a client last got records.
type lastSource struct{ atomic.Int32 }

func (s *lastSource) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, _ int32, _ kgo.FetchBatchMetrics) {
	s.Store(from.NodeID)
}

func TestConsumerReadsInItsRack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startRacks(t)
		writeToCluster(c, "first") // after which the leader knows where its followers are
		var source lastSource
		client := newClient(t, c, kgo.Rack("rack2"), kgo.WithHooks(&source))
		for _, value := range []string{"a", "b", "c"} {
			roundTrip(t, client, value)
		}
		if got := source.Load(); got != 2 {
			t.Errorf("the records came from broker %d", got)
		}
	})
}

func TestOldClientsUseReplicatedTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startRacks(t)
		try := func(when string) {
			for i, v := range []*kversion.Versions{kversion.V0_8_2(), kversion.V0_9_0(), kversion.V0_10_2()} {
				client := newClient(t, c, kgo.MaxVersions(v), kgo.DisableIdempotentWrite())
				roundTrip(t, client, fmt.Sprint(when, i))
				client.Close()
			}
		}
		try("all in sync")
		c.Brokers[2].Stop()
		c.WaitForISR(topic, 0, 0, 1)
		try("one replica down")
	})
}

func TestDeleteRecordsReachesAllReplicas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startRacks(t)
		writeToCluster(c, "a", "b", "c")
		r := kafkatest.DeleteRecordsRequest(topic, 0, 2)
		r.TimeoutMillis = int32(kafkatest.Timeout.Milliseconds())
		got := kafkatest.Do[*kmsg.DeleteRecordsResponse](c.Brokers[1].Dial(), 2, r).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "delete", got.ErrorCode, nil)
		for id, b := range c.Brokers {
			if start := b.Partition(topic, 0).Log.StartOffset(); start != 2 {
				t.Errorf("the log of broker %d starts at %d", id, start)
			}
		}
	})
}
