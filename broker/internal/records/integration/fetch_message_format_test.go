package integration_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// A topic of each format takes from every producer and gives to every consumer; what it stores has its format and,
// unless compression.type says otherwise, the codec of the producer.
func TestOldFormats(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	for format, version := range []string{"0.9.0", "0.10.2", "3.0"} {
		for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4} {
			topic := fmt.Sprintf("format%d-%d", format, codec)
			c.CreateWithFormat(topic, "message.format.version", version)
			var want []kafkatest.LegacyRecord
			for produce := int16(0); produce <= 12; produce++ {
				ts := kafkatest.NowMillis() + int64(produce)
				records := []kafkatest.Record{kafkatest.NewRecord("a", strings.Repeat("one", 50), ts+5), kafkatest.NewRecord("b", fmt.Sprint("two of ", produce), ts), kafkatest.NewRecord("c", "three", ts+1)}
				magic := byte(min(2, max(produce, 1)-1))
				set := kafkatest.Batch(t, codec, records...)
				if magic < 2 {
					set = kafkatest.MessageSet(t, magic, codec, records...)
				}
				resp := kafkatest.Do[*kmsg.ProduceResponse](c, produce, kafkatest.ProduceRequest(topic, 0, -1, set))
				if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != int64(len(want)) {
					t.Fatalf("%s, produce v%d: error %d at %d, want offset %d", topic, produce, p.ErrorCode, p.BaseOffset, len(want))
				}
				for _, r := range records {
					if magic == 0 || format == 0 {
						r.Timestamp = -1
					}
					want = append(want, kafkatest.LegacyRecord{Offset: int64(len(want)), Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
				}
			}
			next := int64(0)
			for _, e := range c.StoredEntries(topic) {
				if e.Magic != int8(format) || e.Codec != codec || e.LastOffset < next {
					t.Fatalf("%s: stored entry %+v after %d", topic, e, next)
				}
				next = e.LastOffset + 1
			}
			for version := int16(0); version < 4; version++ {
				for _, from := range []int{0, 1, len(want) - 2} {
					sameOldRecords(t, fmt.Sprint(topic, " fetch v", version), c.ConsumeLegacy(version, topic, int64(from), 1<<20), want[from:], version < 2)
				}
			}
			sameOldRecords(t, topic, kafkatest.LegacyRecords(t, c.Fetch(topic, 0, 0, 0).RecordBatches, 2, 0), want, false)
		}
	}
}

func sameOldRecords(t testing.TB, what string, got, want []kafkatest.LegacyRecord, noTime bool) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%s: %d records, want %d", what, len(got), len(want))
	}
	for i, w := range want {
		if noTime {
			w.Timestamp = -1
		}
		if got[i] != w {
			t.Fatalf("%s: record %+v, want %+v", what, got[i], w)
		}
	}
}

// TestOldFormatRefuses what these formats have no place for.
func TestOldFormatRefuses(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateWithFormat("old", "message.format.version", "0.10.0", "max.message.bytes", "1000")
	var w batch.Builder
	w.Reset(batch.Options{LeaderEpoch: -1})
	w.Append(kafkatest.NowMillis(), nil, []byte("v"), batch.RecordHeader{Key: "h"})
	headers, err := w.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	r := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
	crc := kafkatest.Batch(t, batch.None, r)
	crc[len(crc)-1] ^= 1
	for name, tc := range map[string]struct {
		records []byte
		want    *kerr.Error
	}{
		"headers":    {headers, kerr.UnsupportedForMessageFormat},
		"idempotent": {kafkatest.ProducerBatch(t, batch.None, 1, 0, 0, r), kerr.UnsupportedForMessageFormat},
		"zstd":       {kafkatest.Batch(t, batch.Zstd, r), kerr.UnsupportedCompressionType},
		"too large":  {kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", strings.Repeat("v", 940), kafkatest.NowMillis()), r), kerr.MessageTooLarge},
		"crc":        {crc, kerr.CorruptMessage},
	} {
		if got := c.Produce("old", 0, tc.records); got.ErrorCode != tc.want.Code {
			t.Errorf("%s: error %d, want %v", name, got.ErrorCode, tc.want)
		}
	}
	if end := b.Topic("old").Partition(0).Log.EndOffset(); end != 0 {
		t.Errorf("log end offset is %d", end)
	}
}

// LogAppendTime and compression.type on topics of old formats.
func TestOldFormatTimes(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	for format, version := range []string{"0.8.2", "0.10.0", "0.11.0"} {
		topic := fmt.Sprint("stamped", format)
		c.CreateWithFormat(topic, "message.format.version", version, "message.timestamp.type", "LogAppendTime", "compression.type", "gzip")
		begin := kafkatest.NowMillis()
		for produce := int16(0); produce < 5; produce++ {
			set := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 5), kafkatest.NewRecord("k", "w", 7))
			if produce < 3 {
				set = kafkatest.MessageSet(t, byte(max(produce, 1)-1), batch.Snappy, kafkatest.NewRecord("k", "v", 5), kafkatest.NewRecord("k", "w", 7))
			}
			resp := kafkatest.Do[*kmsg.ProduceResponse](c, produce, kafkatest.ProduceRequest(topic, 0, -1, set))
			p := resp.Topics[0].Partitions[0]
			if p.ErrorCode != 0 || produce >= 2 && (p.LogAppendTime < begin || p.LogAppendTime > kafkatest.NowMillis()) {
				t.Fatalf("%s v%d: %+v", topic, produce, p)
			}
		}
		for _, e := range c.StoredEntries(topic) {
			if e.Codec != batch.Gzip || int(e.Magic) != format || format > 0 && (e.MaxTimestamp < begin || e.MaxTimestamp > kafkatest.NowMillis()) {
				t.Errorf("%s: %+v", topic, e)
			}
		}
		for version := int16(0); version < 4; version++ {
			for _, r := range c.ConsumeLegacy(version, topic, 0, 1<<20) {
				if want := format > 0 && version > 1; want != (r.Timestamp >= begin) || !want && r.Timestamp != -1 {
					t.Errorf("%s fetch v%d: %+v", topic, version, r)
				}
			}
		}
	}
}

func TestAppendTimesSurviveAClockThatStepsBack(t *testing.T) {
	var behind atomic.Int64
	config := broker.Config{Now: func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }}
	c := brokertest.New(t, config, t.TempDir()).MustStart().Dial()
	record := kafkatest.NewRecord("k", "v", 5)
	for format, version := range []string{"0.8.2", "0.10.0", "0.11.0"} {
		topic := fmt.Sprint("stamped", format)
		c.CreateWithFormat(topic, "message.format.version", version, "message.timestamp.type", "LogAppendTime")
		var last int64
		for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
			for produce, set := range map[int16][]byte{
				2: kafkatest.MessageSet(t, 1, codec, record), 3: kafkatest.Batch(t, codec, record),
			} {
				resp := kafkatest.Do[*kmsg.ProduceResponse](c, produce, kafkatest.ProduceRequest(topic, 0, -1, set))
				p := resp.Topics[0].Partitions[0]
				if p.ErrorCode != 0 || p.LogAppendTime < last {
					t.Fatalf("%s v%d: got %+v after the time %d", topic, produce, p, last)
				}
				last = p.LogAppendTime
				behind.Add(int64(time.Minute))
			}
		}
		for _, e := range c.StoredEntries(topic) {
			if format > 0 && e.MaxTimestamp != last {
				t.Errorf("%s: stored %+v, want the time %d", topic, e, last)
			}
		}
	}
}

// A topic whose format is changed holds them all; each consumer gets what it reads, before and after a crash.
func TestOldFormatChanges(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.CreateWithFormat("mixed")
	part := b.Topic("mixed").Partition(0)
	var want []kafkatest.LegacyRecord
	for i := range 30 {
		b.SetTopicConfig("mixed", "message.format.version", []string{"3.0", "0.9.0", "0.10.0", "0.9.0", "3.0"}[i%5])
		r := kafkatest.NewRecord("k", fmt.Sprint("value ", i), kafkatest.NowMillis())
		if got := c.Produce("mixed", 0, kafkatest.Batch(t, batch.Codec(i%4), r, r)); got.ErrorCode != 0 {
			t.Fatal(got.ErrorCode)
		}
		if part.Topic.Config().Magic == 0 {
			r.Timestamp = -1
		}
		want = append(want, kafkatest.LegacyRecord{Offset: int64(2 * i), Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}, kafkatest.LegacyRecord{Offset: int64(2*i + 1), Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
	}
	check := func(c *kafkatest.Client) {
		t.Helper()
		for version := int16(0); version < 4; version++ {
			for _, maxBytes := range []int32{300, 1 << 20} {
				sameOldRecords(t, fmt.Sprint("fetch v", version), c.ConsumeLegacy(version, "mixed", 0, maxBytes), want, version < 2)
			}
		}
		sameOldRecords(t, "fetch v12", kafkatest.LegacyRecords(t, c.Fetch("mixed", 0, 0, 0).RecordBatches, 2, 0), want, false)
	}
	check(c)
	b.Kill()
	check(brokertest.Start(t, dir).Dial())
}

// message.downconversion.enable=false gives an error to those who need it.
func TestDownConversionDisabled(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	for version, want := range map[string]int16{"0.8.2": 0, "3.0": kerr.UnsupportedVersion.Code} {
		c.CreateWithFormat(version, "message.downconversion.enable", "false", "message.format.version", version)
		c.Produce(version, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		for v := int16(0); v < 4; v++ {
			if p := c.FetchLegacy(v, version, 0, 1<<20); p.ErrorCode != want || want != 0 && (p.RecordBatches == nil || len(p.RecordBatches) > 0) {
				t.Errorf("format %s, fetch v%d: error %d, %d bytes", version, v, p.ErrorCode, len(p.RecordBatches))
			}
		}
	}
}

// Messages of magic 0 have no timestamps to look for.
func TestOldFormatListOffsets(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	now := kafkatest.NowMillis()
	for version, want := range map[string]string{"0.9.0": "43 -1 -1 -1", "0.10.0": fmt.Sprintf("0 %d 1 0", now+1)} {
		c.CreateWithFormat(version, "message.format.version", version)
		c.Produce(version, 0, kafkatest.Batch(t, batch.Gzip, kafkatest.NewRecord("k", "v", now), kafkatest.NewRecord("k", "w", now+1)))
		for timestamp, want := range map[int64]string{now + 1: want, kafkatest.TimeMax: want, kafkatest.TimeLatest: "0 -1 2 0", kafkatest.TimeEarliest: "0 -1 0 0"} {
			// The epoch of entries without one is not known.
			got := c.ListOffset(7, kafkatest.ListOffsetsRequest(version, timestamp, 0))
			if got != want && strings.TrimSuffix(got, "-1")+"0" != want {
				t.Errorf("format %s, timestamp %d: %s, want %s", version, timestamp, got, want)
			}
		}
	}
}

// max.decompressed.message.bytes bounds what a batch or a set may inflate to.
func TestProduceDecompressedLimit(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "max.decompressed.message.bytes", "10000").Dial()
	c.AutoCreate("t")
	for n, want := range map[int]int16{5000: 0, 20_000: kerr.MessageTooLarge.Code} {
		r := kafkatest.NewRecord("k", strings.Repeat("v", n), kafkatest.NowMillis())
		for version, set := range map[int16][]byte{2: kafkatest.MessageSet(t, 1, batch.Gzip, r), 9: kafkatest.Batch(t, batch.Gzip, r)} {
			resp := kafkatest.Do[*kmsg.ProduceResponse](c, version, kafkatest.ProduceRequest("t", 0, -1, set))
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
				t.Errorf("v%d with %d bytes: error %d, want %d", version, n, got, want)
			}
		}
	}
}
