package integration_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// TestProduceSets: sets of each old version are stored as one batch of magic 2, and nothing of a message that is cut
// off.
func TestProduceSets(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("old")
	next := int64(0)
	for version := int16(0); version <= 2; version++ {
		magic := byte(max(version, 1) - 1)
		set := kafkatest.Message(magic, 0, 0, kafkatest.NowMillis(), []byte("k"), []byte("one"))
		set = append(set, kafkatest.Message(magic, 0, 1, kafkatest.NowMillis(), nil, []byte("two"))...)
		set = append(set, kafkatest.Message(magic, 0, 2, kafkatest.NowMillis(), []byte("k"), nil)...)
		torn := append(set[:len(set):len(set)], set[:20]...)
		for _, acks := range []int16{1, -1} {
			resp := kafkatest.Do[*kmsg.ProduceResponse](c, version, kafkatest.ProduceRequest("old", 0, acks, torn))
			if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != next {
				t.Fatalf("v%d: error %d at %d, want offset %d", version, p.ErrorCode, p.BaseOffset, next)
			}
			next += 3
		}
		// acks 0 has no answer; the next request's answer is the next to come.
		r := kafkatest.ProduceRequest("old", 0, 0, set)
		r.SetVersion(version)
		c.Send(r)
		next += 3
		resp := kafkatest.Do[*kmsg.ProduceResponse](c, version, kafkatest.ProduceRequest("old", 0, -1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "new", kafkatest.NowMillis()))))
		if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != next {
			t.Fatalf("v%d with magic 2: error %d at %d, want offset %d", version, p.ErrorCode, p.BaseOffset, next)
		}
		next++
	}
	got := kafkatest.Values(t, c.Fetch("old", 0, 0, 0).RecordBatches, 0)
	want := []string{"one", "two", "", "one", "two", "", "one", "two", "", "new"}
	if len(got) != int(next) || fmt.Sprint(got[:10]) != fmt.Sprint(want) {
		t.Errorf("%d records %q, want %d that begin with %q", len(got), got, next, want)
	}
}

func TestProduceSetFailures(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "message.max.bytes", "1000")
	c := b.Dial()
	c.AutoCreate("old")
	good := kafkatest.Message(0, 0, 0, 0, []byte("k"), []byte("v"))
	crc := kafkatest.Message(0, 0, 0, 0, []byte("k"), []byte("v"))
	crc[len(crc)-1] ^= 1
	for _, tc := range []struct {
		name    string
		records []byte
		want    int16
	}{
		{"null", nil, 0},
		{"empty", []byte{}, 0},
		{"torn only", good[:len(good)-1], 0},
		{"crc", crc, kerr.CorruptMessage.Code},
		{"mixed magic", append(good[:len(good):len(good)], kafkatest.Message(1, 0, 0, kafkatest.NowMillis(), nil, nil)...), kerr.InvalidRecord.Code},
		{"too large", kafkatest.Message(0, 0, 0, 0, nil, make([]byte, 2000)), kerr.MessageTooLarge.Code},
		{"far future", kafkatest.Message(1, 0, 0, kafkatest.NowMillis()+7200_000, nil, nil), kerr.InvalidTimestamp.Code},
		{"zstd", kafkatest.Message(1, 4, 0, kafkatest.NowMillis(), nil, []byte("(\xb5/\xfd")), kerr.UnsupportedCompressionType.Code},
	} {
		resp := kafkatest.Do[*kmsg.ProduceResponse](c, 1, kafkatest.ProduceRequest("old", 0, -1, tc.records))
		if p := resp.Topics[0].Partitions[0]; p.ErrorCode != tc.want || p.BaseOffset != -1 {
			t.Errorf("%s: error %d, base offset %d, want %d and -1", tc.name, p.ErrorCode, p.BaseOffset, tc.want)
		}
	}
	if end := b.Topic("old").Partition(0).Log.EndOffset(); end != 0 {
		t.Errorf("log end offset is %d", end)
	}
}

// TestProduceLargeSet: the limit of old producers is about each message; a set of any size becomes several batches, all
// or none.
func TestProduceLargeSet(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "message.max.bytes", "3000")
	c := b.Dial()
	c.AutoCreate("old")
	var set []byte
	for range 50 {
		set = append(set, kafkatest.Message(0, 0, 0, 0, []byte("k"), make([]byte, 900))...)
	}
	for _, tc := range []struct {
		set  []byte
		want int16
		base int64
	}{
		{set, 0, 0},
		{append(set[:len(set):len(set)], kafkatest.Message(0, 0, 0, 0, nil, make([]byte, 4000))...), kerr.MessageTooLarge.Code, -1},
		{set, 0, 50},
	} {
		resp := kafkatest.Do[*kmsg.ProduceResponse](c, 0, kafkatest.ProduceRequest("old", 0, -1, tc.set))
		if p := resp.Topics[0].Partitions[0]; p.ErrorCode != tc.want || p.BaseOffset != tc.base {
			t.Errorf("error %d, base offset %d, want %d and %d", p.ErrorCode, p.BaseOffset, tc.want, tc.base)
		}
	}
	got := c.ConsumeLegacy(0, "old", 0, 1<<20)
	if len(got) != 100 || got[99].Offset != 99 {
		t.Errorf("%d records", len(got))
	}
	for _, e := range c.StoredEntries("old") {
		if e.Size > 3000 || e.Magic != 2 {
			t.Errorf("stored %+v", e)
		}
	}
}
