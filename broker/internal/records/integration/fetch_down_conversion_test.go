package integration_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/wire"
)

// Batches of every codec are read by every old version, with the offsets and the timestamps that they have there.
func TestFetchOldVersions(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("t")
	var want []kafkatest.LegacyRecord
	for i := range 60 {
		var batchRecords []kafkatest.Record
		for k := range i%7 + 1 {
			r := kafkatest.NewRecord(fmt.Sprint("key", i), strings.Repeat(fmt.Sprint(i, k, " "), 1+i*i), kafkatest.NowMillis())
			batchRecords = append(batchRecords, r)
			want = append(want, kafkatest.LegacyRecord{Offset: int64(len(want)), Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
		}
		if got := c.Produce("t", 0, kafkatest.Batch(t, batch.Codec(i%4), batchRecords...)); got.ErrorCode != 0 {
			t.Fatal(got.ErrorCode)
		}
	}
	for version := int16(0); version < 4; version++ {
		for _, maxBytes := range []int32{100_000, 1 << 20} {
			for _, from := range []int{0, 1, 17, len(want) - 1, len(want)} {
				got := c.ConsumeLegacy(version, "t", int64(from), maxBytes)
				if len(got) != len(want)-from {
					t.Fatalf("v%d from %d: %d records, want %d", version, from, len(got), len(want)-from)
				}
				for i := range got {
					w := want[from+i]
					if version < 2 {
						w.Timestamp = -1
					}
					if got[i] != w {
						t.Fatalf("v%d: record %+v, want %+v", version, got[i], w)
					}
				}
			}
		}
	}
}

// Versions 0 to 2 get a message that does not fit cut off, and what fits of a batch that does not; version 3 gets the
// first batch whole.
func TestFetchOldLimits(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("plain")
	c.AutoCreate("packed")
	value := strings.Repeat("v", 1000)
	for topic, codec := range map[string]batch.Codec{"plain": batch.None, "packed": batch.Snappy} {
		var records []kafkatest.Record
		for i := range 10 {
			v := []byte(value)
			for k := range v {
				v[k] = byte(i*k*k>>3 + k) // does not compress well
			}
			records = append(records, kafkatest.NewRecord("", string(v), kafkatest.NowMillis()))
		}
		c.Produce(topic, 0, kafkatest.Batch(t, codec, records...))
	}
	for version := int16(0); version < 3; version++ {
		if p := c.FetchLegacy(version, "plain", 0, 500); len(p.RecordBatches) != 500 || p.ErrorCode != 0 {
			t.Errorf("v%d: a message that does not fit: %d bytes, error %d", version, len(p.RecordBatches), p.ErrorCode)
		}
		p := c.FetchLegacy(version, "plain", 3, 2500)
		if got := kafkatest.LegacyRecords(t, p.RecordBatches, 1, 3); len(p.RecordBatches) != 2500 || len(got) != 2 || got[0].Offset != 3 {
			t.Errorf("v%d: %d bytes with %d records, want 2500 with 2", version, len(p.RecordBatches), len(got))
		}
		if p := c.FetchLegacy(version, "packed", 3, 500); len(p.RecordBatches) != 500 || p.ErrorCode != 0 {
			t.Errorf("v%d: a set that does not fit: %d bytes, error %d", version, len(p.RecordBatches), p.ErrorCode)
		}
		if p := c.FetchLegacy(version, "plain", 0, 0); len(p.RecordBatches) != 0 || p.ErrorCode != 0 {
			t.Errorf("v%d: limit 0: %d bytes, error %d", version, len(p.RecordBatches), p.ErrorCode)
		}
	}
	for _, topic := range []string{"plain", "packed"} {
		p := c.FetchLegacy(3, topic, 0, 500)
		if got := kafkatest.LegacyRecords(t, p.RecordBatches, 1, 0); len(got) != 10 {
			t.Errorf("v3 %s: %d records, want all of the first batch", topic, len(got))
		}
	}
}

func TestFetchOldZstd(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("t")
	c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	c.Produce("t", 0, kafkatest.Batch(t, batch.Zstd, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	for version := int16(0); version < 4; version++ {
		p := c.FetchLegacy(version, "t", 0, 1<<20)
		if got := kafkatest.LegacyRecords(t, p.RecordBatches, 1, 0); len(got) != 1 || p.ErrorCode != 0 {
			t.Errorf("v%d: %d records before zstd, error %d", version, len(got), p.ErrorCode)
		}
		p = c.FetchLegacy(version, "t", 1, 1<<20)
		if p.ErrorCode != kerr.UnsupportedCompressionType.Code || p.RecordBatches == nil || len(p.RecordBatches) > 0 {
			t.Errorf("v%d: error %d and records %v for zstd", version, p.ErrorCode, p.RecordBatches)
		}
	}
}

// A client that is not shown transaction markers gets what follows them, and waits when nothing does.
func TestFetchOldMarkers(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("t")
	l := b.Topic("t").Partition(0).Log
	id := int64(5)
	mark := func() {
		t.Helper()
		id++
		m := batch.AppendMarker(nil, batch.Producer{ID: id}, kafkatest.NowMillis(), 0, true)
		h, err := batch.ReadHeader(m)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.Append(m, h, log.AppendOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for range 5 {
		mark()
	}
	for version := int16(0); version < 4; version++ {
		producer, r := b.Dial(), kafkatest.FetchRequest("t", 0, 0, kafkatest.LongWait)
		r.SetVersion(version)
		c.Send(r)
		producer.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		resp := c.Receive(r, c.CorrelationID).(*kmsg.FetchResponse)
		if got := kafkatest.LegacyRecords(t, resp.Topics[0].Partitions[0].RecordBatches, 1, 0); len(got) == 0 || got[0].Offset != 5 {
			t.Fatalf("v%d: records %+v, want them from 5 on", version, got)
		}
		mark()
		end := l.EndOffset()
		if p := c.FetchLegacy(version, "t", end-1, 1<<20); len(p.RecordBatches) != 0 || p.ErrorCode != 0 {
			t.Errorf("v%d: %d bytes at a marker, error %d", version, len(p.RecordBatches), p.ErrorCode)
		}
		if p := c.FetchLegacy(version, "t", end+1, 1<<20); p.ErrorCode != kerr.OffsetOutOfRange.Code {
			t.Errorf("v%d: error %d beyond the end", version, p.ErrorCode)
		}
	}
}

// A fetch of an old version is woken as others are.
func TestFetchOldWaits(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c, producer := b.Dial(), b.Dial()
	producer.AutoCreate("t")
	for version := int16(0); version < 4; version++ {
		end := b.Topic("t").Partition(0).Log.EndOffset()
		r := kafkatest.FetchRequest("t", 0, end, kafkatest.LongWait)
		r.SetVersion(version)
		c.Send(r)
		producer.Produce("t", 0, kafkatest.Batch(t, batch.Gzip, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		resp := c.Receive(r, c.CorrelationID).(*kmsg.FetchResponse)
		if got := kafkatest.LegacyRecords(t, resp.Topics[0].Partitions[0].RecordBatches, 1, end); len(got) != 1 || got[0].Offset != end {
			t.Errorf("v%d: %+v", version, got)
		}
		begin := time.Now()
		r = kafkatest.FetchRequest("t", 0, end+1, 50*time.Millisecond)
		if p := kafkatest.Do[*kmsg.FetchResponse](c, version, r).Topics[0].Partitions[0]; len(p.RecordBatches) > 0 || time.Since(begin) < 50*time.Millisecond {
			t.Errorf("v%d: %d bytes after %v", version, len(p.RecordBatches), time.Since(begin))
		}
	}
}

// A client that disconnects in the middle of a response leaves no segment file open.
func TestFetchOldReaderLeaves(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("open files are seen in /proc")
	}
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.segment.bytes", "1048576")
	c := b.Dial()
	c.AutoCreate("t")
	for range 30 {
		c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", string(make([]byte, 900_000)), kafkatest.NowMillis())))
	}
	for i := range 12 {
		left := b.Dial()
		r := kafkatest.FetchRequest("t", 0, int64(2*i), 0)
		r.Topics[0].Partitions[0].PartitionMaxBytes = 50 << 20
		r.SetVersion(int16(i % 4))
		left.Send(r)
		if i%3 > 0 {
			if _, err := io.ReadFull(left.Conn, make([]byte, 1000)); err != nil {
				t.Fatal(err)
			}
		}
		left.Conn.Close()
	}
	// The test holds a segment itself, to show that it would notice one.
	l := b.Topic("t").Partition(0).Log
	held, err := l.Fetch(log.FetchRequest{Offset: 28, MaxBytes: 1, MinOne: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.AdvanceStart(29); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, func() error { return waittest.Equal(openDeletedSegments(t, dir), "00000000000000000028") })
	held.Release()
	waittest.Until(t, func() error { return waittest.Equal(openDeletedSegments(t, dir), "") })
}

// openDeletedSegments lists the deleted segments below dir that this process has open. Their files are renamed at once,
// and removed only after file.delete.delay.ms.
func openDeletedSegments(t testing.TB, dir string) string {
	t.Helper()
	open, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}
	var segments []string
	for _, fd := range open {
		path, err := os.Readlink(fd)
		name, _, deleted := strings.Cut(filepath.Base(path), ".log.deleted")
		if err == nil && deleted && strings.HasPrefix(path, dir) {
			segments = append(segments, name)
		}
	}
	return strings.Join(segments, " ")
}

// In one response what must be converted is, and the rest goes out from the file.
func TestFetchOldMixed(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateWithFormat("old", "message.format.version", "0.9.0")
	c.CreateWithFormat("new")
	for range 3 {
		for _, topic := range []string{"old", "new"} {
			if got := c.Produce(topic, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", strings.Repeat("v", 100_000), kafkatest.NowMillis()))); got.ErrorCode != 0 {
				t.Fatal(got.ErrorCode)
			}
		}
	}
	r := kafkatest.FetchRequest("old", 0, 0, 0)
	r.Topics = append(r.Topics, kafkatest.FetchRequest("new", 0, 1, 0).Topics...)
	r.Topics = append(r.Topics, kafkatest.FetchRequest("old", 0, 2, 0).Topics...)
	before := brokertest.Part[*wire.Server](b).Stats().SendfileBytes
	resp := kafkatest.Do[*kmsg.FetchResponse](c, 1, r)
	for i, want := range []int{3, 2, 1} {
		p := resp.Topics[i].Partitions[0]
		if got := kafkatest.LegacyRecords(t, p.RecordBatches, 0, int64(i)); len(got) != want || got[0].Offset != int64(i) {
			t.Errorf("partition %d: %d records, want %d", i, len(got), want)
		}
	}
	files := int64(len(resp.Topics[0].Partitions[0].RecordBatches) + len(resp.Topics[2].Partitions[0].RecordBatches))
	if runtime.GOOS == "linux" { // counted when the call returns, which may be after the bytes are here
		waittest.For(t, func() bool { return brokertest.Part[*wire.Server](b).Stats().SendfileBytes-before >= files })
		if sent := brokertest.Part[*wire.Server](b).Stats().SendfileBytes - before; sent != files {
			t.Errorf("%d bytes went by sendfile, want %d", sent, files)
		}
	}
}
