package integration_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

// produce writes n records with acks=all.
func produce(t testing.TB, leader *brokertest.Broker, n int) {
	t.Helper()
	client := leader.Dial()
	for i := range n {
		data := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", strconv.Itoa(i), kafkatest.NowMillis()))
		if r := client.Produce("a", 0, data); r.ErrorCode != 0 {
			t.Fatalf("produce: error %d", r.ErrorCode)
		}
	}
}

// waitForReplicas waits until all running brokers have the same offsets and epochs.
func waitForReplicas(t testing.TB, c *brokertest.Cluster, start, end int64) {
	t.Helper()
	epochs := func(l *log.Log) (ends []int64) {
		for epoch := range c.State("a", 0).LeaderEpoch {
			_, epochEnd, ok := l.EpochEnd(epoch)
			if !ok {
				epochEnd = end
			}
			ends = append(ends, epochEnd)
		}
		return ends
	}
	want := epochs(c.Leader("a", 0).Partition("a", 0).Log)
	for _, b := range c.Running() {
		waittest.For(t, func() bool {
			l := b.Partition("a", 0).Log
			return l.StartOffset() == start && l.HighWatermark() == end && l.EndOffset() == end &&
				slices.Equal(epochs(l), want)
		})
	}
}

func TestReplicasFollowThroughFailoverAndDeleteRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "replica.fetch.wait.max.ms", "50")
		c.CreateTopic("a", []int32{1, 2, 0}, "min.insync.replicas", "2")
		produce(t, c.Brokers[1], 10)
		waitForReplicas(t, c, 0, 10)

		c.Brokers[1].Kill()
		leader := c.WaitForISR("a", 0, 2, 0)
		produce(t, leader, 10)
		deleted := kafkatest.Do[*kmsg.DeleteRecordsResponse](leader.Dial(), 2, kafkatest.DeleteRecordsRequest("a", 0, 15))
		if r := deleted.Topics[0].Partitions[0]; r.ErrorCode != 0 || r.LowWatermark != 15 {
			t.Fatalf("DeleteRecords: %+v", r)
		}

		// The former leader's log ends before the new leader's starts.
		c.Start(1)
		produce(t, c.WaitForISR("a", 0, 0, 1, 2), 5)
		waitForReplicas(t, c, 15, 25)
	})
}

func TestACopyDoesNotReviveExpiredProducers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "producer.id.expiration.ms", "1")
		c.CreateTopic("a", []int32{1, 2, 0})
		c.Brokers[2].Stop()
		leader := c.WaitForISR("a", 0, 1, 0)
		l := leader.Partition("a", 0).Log
		for id := range int64(3) {
			w := new(batch.Builder)
			w.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: id}})
			w.Append(kafkatest.NowMillis(), nil, []byte("v"))
			data, err := w.Finish(nil)
			brokertest.Must(t, err)
			if r := leader.Dial().Produce("a", 0, data); r.ErrorCode != 0 {
				t.Fatalf("produce: error %d", r.ErrorCode)
			}
		}
		waittest.For(t, func() bool { return l.Tick() == nil && l.ProducerCount() == 0 })

		copied := c.StartWith(2, broker.Config{}, "producer.id.expiration.ms", "86400000")
		c.WaitForISR("a", 0, 0, 1, 2)
		waitForReplicas(t, c, 0, 3)
		if got := copied.Partition("a", 0).Log.Producers(); len(got) > 0 {
			t.Errorf("the copy knows %+v", got)
		}
	})
}
