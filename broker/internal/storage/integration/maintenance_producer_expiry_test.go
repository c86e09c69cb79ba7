package integration_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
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
	clock := broker.Config{Now: func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }}
	dir := t.TempDir()
	start := func() (*brokertest.Broker, *kafkatest.Client) {
		b := brokertest.New(t, clock, dir, "producer.id.expiration.check.interval.ms", "20", "log.retention.ms", "-1")
		b.MustStart()
		return b, b.Dial()
	}
	b, c := start()
	if got := manager(b).TickInterval(); got != 20*time.Millisecond {
		t.Fatalf("producers are checked every %v", got)
	}
	c.AutoCreate("a")
	for id := range int64(2) {
		c.Produce("a", 0, kafkatest.ProducerBatch(t, batch.None, id, 0, 0, kafkatest.NewRecord("k", "v", kafkatest.OldTime)))
	}
	// The transaction bypasses the coordinator, which would abort it when the clock jumps.
	open := &kafkatest.TxnClient{Client: c, Producer: batch.Producer{ID: 2}}
	raw := open.BatchRequest("a", 0, "open").Topics[0].Partitions[0].Records
	header, err := batch.ReadHeader(raw)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Topic("a").Partition(0).Log.Append(raw, header, log.AppendOptions{}); err != nil {
		t.Fatal(err)
	}
	b.Stop()

	hours.Store(23)
	b, c = start()
	manager(b).Tick()
	if got := producerIDsOf(c, "a"); len(got) != 3 {
		t.Fatalf("producers after 23 hours: %v", got)
	}
	hours.Store(25) // the restart did not reset the idle time
	waittest.For(t, func() bool {
		manager(b).TopicsChanged() // must not postpone the check
		return slices.Equal(producerIDsOf(c, "a"), []int64{2})
	})
}
