package integration_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// The wall clock goes back by a day under a running broker. Producing, waiting, searching by time and restarting go on.
func TestClockJumpsBack(t *testing.T) {
	var shift atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(shift.Load())) }
	dir := t.TempDir()
	start := func() *brokertest.Broker {
		b := brokertest.New(t, broker.Config{Now: now}, dir)
		b.MustStart()
		return b
	}
	b := start()
	c, consumer := b.Dial(), b.Dial()
	c.AutoCreate("clock")
	before := kafkatest.NowMillis()
	id := int32(0)
	send := func() {
		t.Helper()
		ts := now().UnixMilli()
		if got := c.Produce("clock", 0, kafkatest.ProducerBatch(t, batch.None, 5, 0, id, kafkatest.NewRecord("k", "v", ts))); got.ErrorCode != 0 || got.BaseOffset != int64(id) {
			t.Fatalf("batch %d: error %d, offset %d", id, got.ErrorCode, got.BaseOffset)
		}
		id++
	}
	send()
	r := kafkatest.FetchRequest("clock", 0, 1, kafkatest.LongWait)
	r.SetVersion(12)
	consumer.Send(r)
	shift.Store(-int64(24 * time.Hour))
	send()
	if n := len(consumer.Receive(r, consumer.CorrelationID).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches); n == 0 {
		t.Error("a parked fetch was not woken")
	}
	manager(b).Tick()
	lookup := kmsg.NewPtrListOffsetsRequest()
	lookup.ReplicaID = -1
	lookup.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "clock", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: before}}}}
	if got := kafkatest.Do[*kmsg.ListOffsetsResponse](c, 7, lookup).Topics[0].Partitions[0]; got.ErrorCode != 0 || got.Offset != 0 {
		t.Errorf("search by time: %+v", got)
	}
	b.Stop()
	b = start()
	c = b.Dial()
	send()
	if got := c.Fetch("clock", 0, 0, 0); len(kafkatest.Values(t, got.RecordBatches, 0)) != 3 {
		t.Errorf("after a restart: %+v", got)
	}
}
