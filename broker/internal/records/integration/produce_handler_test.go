package integration_test

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

func TestProduceFetchEveryVersion(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("all")
	id := b.Topic("all").ID
	offset := int64(0)
	for version := int16(3); version <= 13; version++ {
		for _, acks := range []int16{1, -1} { // the last waits for all syncs
			r := kafkatest.ProduceRequest("all", 0, acks, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
			r.Topics[0].TopicID = id
			resp := kafkatest.Do[*kmsg.ProduceResponse](c, version, r)
			p := resp.Topics[0].Partitions[0]
			if p.ErrorCode != 0 || p.BaseOffset != offset || p.LogAppendTime != -1 {
				t.Fatalf("produce v%d acks %d: %+v, want offset %d", version, acks, p, offset)
			}
			offset++
		}
	}
	for version := int16(4); version <= 18; version++ {
		r := kafkatest.FetchRequest("all", 0, 5, 5*time.Second)
		r.Topics[0].TopicID = id
		resp := kafkatest.Do[*kmsg.FetchResponse](c, version, r)
		p := resp.Topics[0].Partitions[0]
		if got := kafkatest.Values(t, p.RecordBatches, 5); p.ErrorCode != 0 || len(got) != int(offset)-5 {
			t.Errorf("fetch v%d: error %d, %d records", version, p.ErrorCode, len(got))
		}
		if p.HighWatermark != offset || p.LastStableOffset != offset {
			t.Errorf("fetch v%d: high watermark %d, last stable %d, want %d", version, p.HighWatermark, p.LastStableOffset, offset)
		}
	}
}

// TestProduceFailures: each bad batch has its own error and the good one beside it is stored.
func TestProduceFailures(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "num.partitions", "2", "max.message.bytes", "1000", "message.max.bytes", "1000")
	c := b.Dial()
	c.AutoCreate("bad")
	good := func() []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	}
	crc := good()
	crc[len(crc)-1] ^= 1
	cases := []struct {
		name      string
		topic     string
		partition int32
		records   []byte
		want      *kerr.Error
	}{
		{"crc", "bad", 0, crc, kerr.CorruptMessage},
		{"null", "bad", 0, nil, kerr.InvalidRecord},
		{"empty", "bad", 0, []byte{}, kerr.InvalidRecord},
		{"two batches", "bad", 0, append(good(), good()...), kerr.InvalidRecord},
		{"too large", "bad", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", string(make([]byte, 2000)), kafkatest.NowMillis())), kerr.MessageTooLarge},
		{"far future", "bad", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()+7200_000)), kerr.InvalidTimestamp},
		{"no such partition", "bad", 9, good(), kerr.UnknownTopicOrPartition},
		{"no such topic", "absent", 0, good(), kerr.UnknownTopicOrPartition},
	}
	stored := int64(0)
	for _, tc := range cases {
		r := kafkatest.ProduceRequest(tc.topic, tc.partition, -1, tc.records)
		r.Topics = append(r.Topics, kafkatest.ProduceRequest("bad", 1, -1, good()).Topics...)
		resp := kafkatest.Do[*kmsg.ProduceResponse](c, 9, r)
		if got := resp.Topics[0].Partitions[0]; got.ErrorCode != tc.want.Code || got.BaseOffset != -1 {
			t.Errorf("%s: error %d offset %d, want %v", tc.name, got.ErrorCode, got.BaseOffset, tc.want)
		}
		if got := resp.Topics[1].Partitions[0]; got.ErrorCode != 0 || got.BaseOffset != stored {
			t.Errorf("%s: the good batch got error %d, offset %d, want %d", tc.name, got.ErrorCode, got.BaseOffset, stored)
		}
		stored++
	}
	if end := b.Topic("bad").Partition(0).Log.EndOffset(); end != 0 {
		t.Errorf("bad batches were stored: log end offset is %d", end)
	}
}

func TestProduceBadAcks(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("acks")
	for _, acks := range []int16{-2, 2, 100} {
		resp := kafkatest.Do[*kmsg.ProduceResponse](c, 9, kafkatest.ProduceRequest("acks", 0, acks, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))))
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != kerr.InvalidRequiredAcks.Code {
			t.Errorf("acks %d: error %d", acks, got)
		}
	}
}

// TestProduceAcks0: no answer to a good request, the next request's answer is the next thing to come; a bad one ends
// the connection.
func TestProduceAcks0(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("quiet")
	for range 3 {
		r := kafkatest.ProduceRequest("quiet", 0, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		r.SetVersion(9)
		c.Send(r)
	}
	if got := kafkatest.Values(t, c.Fetch("quiet", 0, 0, 5*time.Second).RecordBatches, 0); len(got) == 0 {
		t.Error("nothing was stored")
	}
	r := kafkatest.ProduceRequest("absent", 0, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	r.SetVersion(9)
	c.Send(r)
	if _, err := c.Conn.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("after a failed acks=0 produce: %v, want the connection closed", err)
	}
}

// TestProducePipelined sends many requests without waiting; the answers come in order with dense offsets.
func TestProducePipelined(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("pipe")
	const n = 500
	first := c.CorrelationID + 1
	var r *kmsg.ProduceRequest
	for range n {
		r = kafkatest.ProduceRequest("pipe", 0, -1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		r.SetVersion(9)
		c.Send(r)
	}
	for i := range int32(n) {
		p := c.Receive(r, first+i).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.BaseOffset != int64(i) {
			t.Fatalf("answer %d: error %d, offset %d", i, p.ErrorCode, p.BaseOffset)
		}
	}
}

func TestIdempotentProducer(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.AutoCreate("idem")
	one := func(sequence int32, n int) []byte {
		records := slices.Repeat([]kafkatest.Record{kafkatest.NewRecord("k", "v", kafkatest.NowMillis())}, n)
		return kafkatest.ProducerBatch(t, batch.None, 77, 0, sequence, records...)
	}
	steps := []struct {
		sequence int32
		n        int
		offset   int64
		want     int16
	}{
		{0, 3, 0, 0},
		{3, 2, 3, 0},
		{0, 3, 0, 0}, // again
		{3, 2, 3, 0},
		{7, 1, -1, kerr.OutOfOrderSequenceNumber.Code}, // gap
		{5, 1, 5, 0},
	}
	for i, s := range steps {
		if got := c.Produce("idem", 0, one(s.sequence, s.n)); got.ErrorCode != s.want || got.BaseOffset != s.offset {
			t.Fatalf("step %d: error %d, offset %d; want %d, %d", i, got.ErrorCode, got.BaseOffset, s.want, s.offset)
		}
	}
	b.Stop()
	c = brokertest.Start(t, dir).Dial()
	if got := c.Produce("idem", 0, one(5, 1)); got.ErrorCode != 0 || got.BaseOffset != 5 {
		t.Errorf("the last batch again after a restart: error %d, offset %d, want the first offset 5", got.ErrorCode, got.BaseOffset)
	}
	if got := c.Produce("idem", 0, one(9, 1)); got.ErrorCode != kerr.OutOfOrderSequenceNumber.Code {
		t.Errorf("a gap after a restart: error %d", got.ErrorCode)
	}
	if got := c.Produce("idem", 0, one(6, 1)); got.ErrorCode != 0 || got.BaseOffset != 6 {
		t.Errorf("going on after a restart: error %d, offset %d", got.ErrorCode, got.BaseOffset)
	}
}

// TestCompressionType: a topic with a codec of its own stores every batch with it; the records stay.
func TestCompressionType(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "compression.type", "zstd").Dial()
	c.AutoCreate("packed")
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Zstd} {
		c.Produce("packed", 0, kafkatest.Batch(t, codec, kafkatest.NewRecord("k", "same", kafkatest.NowMillis()), kafkatest.NewRecord("k", "again", kafkatest.NowMillis())))
	}
	got := c.Fetch("packed", 0, 0, 0).RecordBatches
	if v := kafkatest.Values(t, got, 0); !slices.Equal(v, []string{"same", "again", "same", "again", "same", "again"}) {
		t.Errorf("values are %v", v)
	}
	for len(got) > 0 {
		h, err := batch.ReadHeader(got)
		if err != nil {
			t.Fatal(err)
		}
		if h.Codec() != batch.Zstd {
			t.Errorf("batch at %d has codec %d", h.BaseOffset, h.Codec())
		}
		got = got[h.Size():]
	}
}
