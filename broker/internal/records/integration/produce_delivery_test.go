package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// startWaiting starts a broker on which records of the topic "later" wait for an hour.
func startWaiting(t testing.TB, target ...string) (*brokertest.Broker, *kafkatest.Client) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("target", 1, target...)
	c.CreateTopic("later", 1,
		"gregor.deliver.to", "target", "gregor.deliver.after.ms", "3600000", "gregor.deliver.headers", "true")
	return b, c
}

// delayed returns a batch with one record for each delay.
func delayed(t testing.TB, codec batch.Codec, delays ...string) []byte {
	var w batch.Builder
	w.Reset(batch.Options{Codec: codec})
	for _, d := range delays {
		header := batch.RecordHeader{Key: duetime.AfterHeader, Value: []byte(d)}
		w.Append(kafkatest.NowMillis(), nil, []byte("v"), header)
	}
	b, err := w.Finish(nil)
	brokertest.Must(t, err)
	return b
}

func wantRecordErrors(t testing.TB, res kmsg.ProduceResponseTopicPartition, want ...string) {
	t.Helper()
	kafkatest.WantCode(t, "produce", res.ErrorCode, kerr.InvalidRecord)
	if len(res.ErrorRecords) != len(want) {
		t.Fatalf("got %d record errors, want %q", len(res.ErrorRecords), want)
	}
	for i, e := range res.ErrorRecords {
		if got := fmt.Sprint(e.RelativeOffset, " ", *e.ErrorMessage); !strings.HasPrefix(got, want[i]) {
			t.Errorf("got %q, want %q", got, want[i])
		}
	}
}

func TestBadDeliveryHeadersAreRejected(t *testing.T) {
	b, c := startWaiting(t)
	for codec := batch.None; codec <= batch.Zstd; codec++ {
		wantRecordErrors(t, c.Produce("later", 0, delayed(t, codec, "1h", "soon", "2h", "400d")),
			`1 header gregor-deliver-after="soon" is not a duration`,
			`3 header gregor-deliver-after="400d" is more than`)
		if res := c.Produce("later", 0, delayed(t, codec, "1h")); res.ErrorCode != 0 || res.BaseOffset != int64(codec) {
			t.Errorf("a good batch with codec %d: error %d, offset %d", codec, res.ErrorCode, res.BaseOffset)
		}
	}
	kafkatest.WantCode(t, "another topic", c.Produce("target", 0, delayed(t, batch.None, "soon")).ErrorCode, nil)

	b.SetTopicConfig("later", "gregor.deliver.to", "target", "gregor.deliver.headers", "false")
	wantRecordErrors(t, c.Produce("later", 0, delayed(t, batch.Gzip, "1h")),
		`0 header gregor-deliver-after="1h" is not allowed`)
}

func TestRecordsThatTheTargetWouldRejectAreRejected(t *testing.T) {
	_, c := startWaiting(t, "cleanup.policy", "compact", "max.message.bytes", "1000")
	wantRecordErrors(t, c.Produce("later", 0, delayed(t, batch.None, "1h")), "0 the record has no key")

	small := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
	large := kafkatest.NewRecord("k", strings.Repeat("v", 900), kafkatest.NowMillis())
	wantRecordErrors(t, c.Produce("later", 0, kafkatest.Batch(t, batch.Zstd, small, large)), "1 the record has 901 bytes")
	old := kafkatest.ProduceRequest("later", 0, -1, kafkatest.MessageSet(t, 1, batch.Gzip, small, large))
	if kafkatest.Do[*kmsg.ProduceResponse](c, 2, old).Topics[0].Partitions[0].ErrorCode == 0 {
		t.Error("the large record was accepted in a message set")
	}

	c.CreateTopic("earlier", 1, "gregor.deliver.to", "later", "gregor.deliver.headers", "true")
	wantRecordErrors(t, c.Produce("earlier", 0, delayed(t, batch.None, "1h")), "0 the record has no key")
	wantRecordErrors(t, c.Produce("earlier", 0, kafkatest.Batch(t, batch.None, large)), "0 the record has 901 bytes")
}

func TestDelayCountsFromTheAppend(t *testing.T) {
	_, c := startWaiting(t)
	before := kafkatest.NowMillis()
	old, none := kafkatest.NewRecord("k", "v", kafkatest.OldTime), kafkatest.NewRecord("k", "v", -1)
	c.Produce("later", 0, kafkatest.Batch(t, batch.None, old))
	c.Produce("later", 0, kafkatest.Batch(t, batch.LZ4, none))
	for magic := range byte(2) {
		set := kafkatest.MessageSet(t, magic, batch.None, old)
		kafkatest.Do[*kmsg.ProduceResponse](c, 2, kafkatest.ProduceRequest("later", 0, -1, set))
	}
	stored := c.StoredEntries("later")
	if len(stored) != 4 {
		t.Fatalf("%d batches are stored, want 4", len(stored))
	}
	for i, e := range stored {
		if e.MaxTimestamp < before {
			t.Errorf("batch %d has timestamp %d, which is before its append at %d", i, e.MaxTimestamp, before)
		}
	}
}

func TestCheckingHeadersAllocatesNothingPerRecord(t *testing.T) {
	b, _ := startWaiting(t)
	const records = 5000
	plain := delayed(t, batch.None, slices.Repeat([]string{"1h"}, records)...)
	allocs := testing.AllocsPerRun(3, func() {
		resp := b.Call(9, kafkatest.ProduceRequest("later", 0, 1, slices.Clone(plain))).Response()
		kafkatest.WantCode(t, "produce", resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode, nil)
	})
	if allocs > records/2 { // the rest of the broker allocates too
		t.Errorf("%v allocations for %d records", allocs, records)
	}
}

func TestNoClientWritesTheProgressOfDelivery(t *testing.T) {
	b, c := startWaiting(t)
	waittest.For(t, func() bool { return b.Topic(replica.DeliveryTopic) != nil })
	c.ID = "__admin_client"
	res := c.Produce(replica.DeliveryTopic, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
	kafkatest.WantCode(t, "produce", res.ErrorCode, kerr.InvalidTopicException)
}
