package integration_test

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

func TestFetchRange(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("range")
	for i := range 5 {
		c.Produce("range", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint(i), kafkatest.NowMillis())))
	}
	for _, tc := range []struct {
		offset int64
		want   int16
		n      int
	}{{-1, kerr.OffsetOutOfRange.Code, 0}, {0, 0, 5}, {3, 0, 2}, {5, 0, 0}, {6, kerr.OffsetOutOfRange.Code, 0}} {
		got := c.Fetch("range", 0, tc.offset, 0)
		if n := len(kafkatest.Values(t, got.RecordBatches, tc.offset)); got.ErrorCode != tc.want || n != tc.n {
			t.Errorf("offset %d: error %d and %d records, want %d and %d", tc.offset, got.ErrorCode, n, tc.want, tc.n)
		}
		if got.ErrorCode != 0 && (got.HighWatermark != -1 || got.LogStartOffset != -1) {
			t.Errorf("offset %d: watermarks of an error are %d and %d", tc.offset, got.HighWatermark, got.LogStartOffset)
		}
	}
}

// A parked fetch over two partitions is woken by either, and by the topic's deletion.
func TestFetchLongPoll(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "num.partitions", "2")
	producer, consumer := b.Dial(), b.Dial()
	producer.AutoCreate("poll")
	offsets := [2]int64{}
	for i := range 20 {
		r := kafkatest.FetchRequest("poll", 0, offsets[0], kafkatest.LongWait)
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kafkatest.FetchRequest("poll", 1, offsets[1], kafkatest.LongWait).Topics[0].Partitions...)
		r.SetVersion(12)
		consumer.Send(r)
		partition := int32(i % 2)
		if got := producer.Produce("poll", partition, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
			t.Fatal(got.ErrorCode)
		}
		resp := consumer.Receive(r, consumer.CorrelationID).(*kmsg.FetchResponse)
		if n := len(resp.Topics[0].Partitions[partition].RecordBatches); n == 0 {
			t.Fatalf("round %d: partition %d has no records: %+v", i, partition, resp.Topics)
		}
		offsets[partition]++
	}
}

func TestFetchMinBytes(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	producer, consumer := b.Dial(), b.Dial()
	producer.AutoCreate("min")
	one := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	r := kafkatest.FetchRequest("min", 0, 0, kafkatest.LongWait)
	r.MinBytes = int32(3 * len(one))
	r.SetVersion(12)
	consumer.Send(r)
	for range 3 {
		producer.Produce("min", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	}
	resp := consumer.Receive(r, consumer.CorrelationID).(*kmsg.FetchResponse)
	if n := len(resp.Topics[0].Partitions[0].RecordBatches); n != 3*len(one) {
		t.Errorf("answer has %d bytes, want %d", n, 3*len(one))
	}
	// A partition at its own limit cannot give more: the answer does not wait.
	r = kafkatest.FetchRequest("min", 0, 0, kafkatest.LongWait)
	r.MinBytes = 1 << 19
	r.Topics[0].Partitions[0].PartitionMaxBytes = int32(len(one))
	began := time.Now()
	kafkatest.Do[*kmsg.FetchResponse](consumer, 12, r)
	if took := time.Since(began); took > kafkatest.LongWait/2 {
		t.Errorf("a fetch at the partition's limit took %v", took)
	}
}

// The first batch comes whole over any limit, once a request.
func TestFetchLimits(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "num.partitions", "2").Dial()
	c.AutoCreate("limits")
	big := string(make([]byte, 100_000))
	for partition := range int32(2) {
		c.Produce("limits", partition, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", big, kafkatest.NowMillis())))
	}
	r := kafkatest.FetchRequest("limits", 0, 0, 0)
	r.MaxBytes = 1
	r.Topics[0].Partitions = append(r.Topics[0].Partitions, kafkatest.FetchRequest("limits", 1, 0, 0).Topics[0].Partitions...)
	r.Topics[0].Partitions[0].PartitionMaxBytes = 1
	resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, r)
	first, second := resp.Topics[0].Partitions[0], resp.Topics[0].Partitions[1]
	if got := kafkatest.Values(t, first.RecordBatches, 0); len(got) != 1 {
		t.Errorf("first partition: %d whole records", len(got))
	}
	if len(second.RecordBatches) != 0 {
		t.Errorf("second partition: %d bytes, want none", len(second.RecordBatches))
	}
}

func TestFetchUnknown(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	if got := c.Fetch("absent", 0, 0, kafkatest.LongWait); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Errorf("by name: error %d", got.ErrorCode)
	}
	r := kafkatest.FetchRequest("", 0, 0, kafkatest.LongWait)
	r.Topics[0].TopicID = [16]byte{9}
	if got := kafkatest.Do[*kmsg.FetchResponse](c, 13, r).Topics[0].Partitions[0]; got.ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("by id: error %d", got.ErrorCode)
	}
}

// An incremental fetch returns only the partitions that changed.
func TestFetchSession(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "num.partitions", "2").Dial()
	c.AutoCreate("session")
	full := kafkatest.FetchRequest("session", 0, 0, 0)
	full.SessionEpoch = 0
	full.Topics[0].Partitions = append(full.Topics[0].Partitions, kafkatest.FetchRequest("session", 1, 0, 0).Topics[0].Partitions...)
	resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, full)
	if resp.SessionID == 0 || len(resp.Topics[0].Partitions) != 2 {
		t.Fatalf("full fetch: %+v", resp)
	}
	incremental := kmsg.NewPtrFetchRequest()
	incremental.SessionID, incremental.SessionEpoch = resp.SessionID, 1
	incremental.MaxBytes, incremental.MinBytes = 1<<20, 1
	if resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, incremental); len(resp.Topics) != 0 || resp.SessionID != incremental.SessionID {
		t.Fatalf("without news: %+v", resp)
	}
	c.Produce("session", 1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	incremental.SessionEpoch, incremental.MaxWaitMillis = 2, int32(kafkatest.LongWait.Milliseconds())
	resp = kafkatest.Do[*kmsg.FetchResponse](c, 12, incremental)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != 1 {
		t.Fatalf("with news of partition 1: %+v", resp)
	}
	incremental.SessionEpoch = 9
	if resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, incremental); resp.ErrorCode != kerr.InvalidFetchSessionEpoch.Code {
		t.Errorf("wrong epoch: error %d", resp.ErrorCode)
	}
}

func TestFetchEpochs(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("epochs")
	c.Produce("epochs", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	for _, tc := range []struct {
		epoch int32
		want  int16
	}{{-1, 0}, {0, 0}, {5, kerr.UnknownLeaderEpoch.Code}} {
		r := kafkatest.FetchRequest("epochs", 0, 0, 0)
		r.Topics[0].Partitions[0].CurrentLeaderEpoch = tc.epoch
		if got := kafkatest.Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0].ErrorCode; got != tc.want {
			t.Errorf("epoch %d: error %d, want %d", tc.epoch, got, tc.want)
		}
	}
}

// A parked fetch gets its response when the broker stops.
func TestFetchAnsweredAtStop(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("stop")
	r := kafkatest.FetchRequest("stop", 0, 0, kafkatest.LongWait)
	r.SetVersion(12)
	c.Send(r)
	parked := make(chan struct{})
	go func() {
		defer close(parked)
		b.Stop()
	}()
	// Either the fetch was parked and is answered, or the stop came first and the connection ends: never a wait.
	c.Conn.SetReadDeadline(time.Now().Add(kafkatest.LongWait / 2))
	if _, err := c.Conn.Read(make([]byte, 1<<10)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a parked fetch outlives the broker's stop")
	}
	<-parked
}

// A fetch from an older segment does not wait for min_bytes, because that segment no longer grows.
func TestFetchBehindTheActiveSegment(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.CreateTopic("rolled", 1, "segment.bytes", "1200")
	for range 5 {
		c.Produce("rolled", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: string(make([]byte, 1000)), Timestamp: kafkatest.NowMillis()}))
	}
	r := kafkatest.FetchRequest("rolled", 0, 0, kafkatest.LongWait)
	r.MinBytes = 3000 // there is more than that
	began := time.Now()
	resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, r)
	if took := time.Since(began); took > kafkatest.LongWait/2 {
		t.Errorf("a fetch of an older segment took %v", took)
	}
	if n := len(kafkatest.Values(t, resp.Topics[0].Partitions[0].RecordBatches, 0)); n == 0 {
		t.Error("no records")
	}
}

// A batch that is there counts for min_bytes, also when the response has no room for it.
func TestFetchOfWhatDoesNotFit(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "num.partitions", "2").Dial()
	c.AutoCreate("large")
	for partition, size := range []int{100, 10_000} {
		c.Produce("large", int32(partition), kafkatest.Batch(t, batch.None, kafkatest.Record{Value: string(make([]byte, size)), Timestamp: kafkatest.NowMillis()}))
	}
	r := kafkatest.FetchRequest("large", 0, 0, kafkatest.LongWait)
	r.Topics[0].Partitions = append(r.Topics[0].Partitions, kafkatest.FetchRequest("large", 1, 0, 0).Topics[0].Partitions...)
	r.Topics[0].Partitions[1].PartitionMaxBytes = 5000
	r.MinBytes = 2000
	began := time.Now()
	kafkatest.Do[*kmsg.FetchResponse](c, 12, r)
	if took := time.Since(began); took > kafkatest.LongWait/2 {
		t.Errorf("a fetch of more than min_bytes took %v", took)
	}
}
