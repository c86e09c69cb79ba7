package broker

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

func producerIDsOf(c *kafkatest.Client, topic string) (ids []int64) {
	r := kmsg.NewPtrDescribeProducersRequest()
	r.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	for _, p := range kafkatest.Do[*kmsg.DescribeProducersResponse](c, 0, r).Topics[0].Partitions[0].ActiveProducers {
		ids = append(ids, p.ProducerID)
	}
	return ids
}

func TestProducersExpireOnAnIdlePartition(t *testing.T) {
	var hours atomic.Int64
	clock := Config{Now: func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }}
	dir := t.TempDir()
	start := func() (*testBroker, *kafkatest.Client) {
		b := newBroker(t, clock, dir, "producer.id.expiration.check.interval.ms", "20", "log.retention.ms", "-1")
		if err := b.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.stopClean)
		return b, b.dial()
	}
	b, c := start()
	if got := b.tickEvery(); got != 20*time.Millisecond {
		t.Fatalf("producers are checked every %v", got)
	}
	c.AutoCreate("a")
	for id := range int64(2) {
		c.Produce("a", 0, kafkatest.ProducerBatch(t, batch.None, id, 0, 0, kafkatest.NewRecord("k", "v", oldTime)))
	}
	b.inTransaction("a", 2, 0, "open")
	b.stopClean()

	hours.Store(23)
	b, c = start()
	b.tick()
	if got := producerIDsOf(c, "a"); len(got) != 3 {
		t.Fatalf("producers after 23 hours: %v", got)
	}
	hours.Store(25) // the restart did not reset the idle time
	kafkatest.WaitFor(t, func() bool {
		b.configChanged() // must not postpone the check
		return slices.Equal(producerIDsOf(c, "a"), []int64{2})
	})
}
