package integration_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestFollowersDeleteAndCompactSegments(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2,
			"log.retention.check.interval.ms", "20", "log.initial.task.delay.ms", "0", "log.cleaner.backoff.ms", "20").OnZooKeeper().StartAll()
		c.CreateTopic("deleted", []int32{0, 1}, "segment.bytes", "1048576", "retention.bytes", "1")
		c.CreateTopic("compacted", []int32{0, 1}, "segment.bytes", "1048576", "cleanup.policy", "compact",
			"min.cleanable.dirty.ratio", "0")
		client, value := c.Brokers[0].Dial(), strings.Repeat("v", 600_000) // one batch in each segment
		for _, topic := range []string{"deleted", "compacted"} {
			for range 4 {
				records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
				kafkatest.WantCode(t, "produce", client.Produce(topic, 0, records).ErrorCode, nil)
			}
			follower := c.Brokers[1].Partition(topic, 0).Log
			waittest.For(t, func() bool { return follower.Size() < 3*int64(len(value)) })
			if end := follower.EndOffset(); end != 4 {
				t.Errorf("%s: the follower's log ends at %d, want 4", topic, end)
			}
		}
	})
}
