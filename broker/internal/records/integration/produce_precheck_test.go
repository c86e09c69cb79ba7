package integration_test

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/wire"
)

func lz4Batch(t testing.TB, key string, timestamp int64, size int) []byte {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	return kafkatest.Batch(t, batch.LZ4, kafkatest.NewRecord(key, string(value), timestamp))
}

// On a machine with several cores, most of these requests are checked beside the append of the previous one.
func TestLargePipelinedRequestsAreAllChecked(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "num.partitions", "2")
	c := b.Dial()
	c.AutoCreate("large")
	const n, size = 150, 20 << 10
	now := kafkatest.NowMillis()
	good, corrupt := lz4Batch(t, "k", now, size), lz4Batch(t, "k", now, size)
	corrupt[size/2] ^= 1
	kinds := []struct {
		records []byte
		code    int16
	}{{good, 0}, {corrupt, kerr.CorruptMessage.Code}, {lz4Batch(t, "k", now+7200_000, size), kerr.InvalidTimestamp.Code}}
	first := c.CorrelationID + 1
	var r *kmsg.ProduceRequest
	for i := range n {
		r = kafkatest.ProduceRequest("large", 0, -1, kinds[i%len(kinds)].records)
		r.Topics = append(r.Topics, kafkatest.ProduceRequest("absent", 0, -1, good).Topics...)
		r.Topics = append(r.Topics, kafkatest.ProduceRequest("large", 1, -1, good).Topics...)
		r.SetVersion(9)
		c.Send(r)
	}
	for i := range n {
		topics := c.Receive(r, first+int32(i)).(*kmsg.ProduceResponse).Topics
		mixed, beside := topics[0].Partitions[0], topics[2].Partitions[0]
		if mixed.ErrorCode != kinds[i%len(kinds)].code || mixed.ErrorCode == 0 && mixed.BaseOffset != int64(i/len(kinds)) {
			t.Fatalf("response %d has error %d and offset %d", i, mixed.ErrorCode, mixed.BaseOffset)
		}
		if beside.ErrorCode != 0 || beside.BaseOffset != int64(i) {
			t.Fatalf("the good batch of request %d got error %d and offset %d", i, beside.ErrorCode, beside.BaseOffset)
		}
	}
}

func TestPrecheckDoesNotOutliveTheRulesOfItsTopic(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("t", 1)
	body := kafkatest.ProduceRequest("t", 0, 1, lz4Batch(t, "k", kafkatest.NowMillis(), 40<<10))
	body.SetVersion(9)
	req := &wire.Request{Key: body.Key(), Version: body.Version, Body: body, Conn: new(wire.ConnInfo), Wake: func() {}}
	router := brokertest.Part[*api.Router](b)
	if req.Prechecked = router.Precheck(req); req.Prechecked == nil {
		t.Fatal("a compressed batch is not prechecked")
	}
	req.Prechecked.Run()
	if code := c.SetTopicConfig("t", "max.message.bytes", "1000"); code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	router.Handle(t.Context(), req)
	if end := b.Topic("t").Partition(0).Log.EndOffset(); end != 0 {
		t.Errorf("a batch above max.message.bytes was stored up to offset %d", end)
	}
}
