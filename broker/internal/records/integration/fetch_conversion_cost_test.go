package integration_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// What each client id causes is counted and, once, logged; clients that cause none are not there.
func TestConversions(t *testing.T) {
	var lines kafkatest.LogBuffer
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))}, t.TempDir(), "gregor.metrics.listener", "127.0.0.1:0")
	b.MustStart()
	current, producer, consumer := b.Dial(), b.Dial(), b.Dial()
	current.ID, producer.ID, consumer.ID = "current", "agent-0.8", "etl-0.10"
	current.AutoCreate("t")
	current.CreateWithFormat("old", "message.format.version", "0.10.0")
	now := kafkatest.NowMillis()
	set := kafkatest.MessageSet(t, 1, batch.None, kafkatest.NewRecord("k", "v", now), kafkatest.NewRecord("k", "w", now))
	newer := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", now))
	for range 3 {
		current.Produce("t", 0, bytes.Clone(newer))
		kafkatest.Do[*kmsg.ProduceResponse](producer, 2, kafkatest.ProduceRequest("t", 0, -1, bytes.Clone(set)))
		kafkatest.Do[*kmsg.ProduceResponse](producer, 2, kafkatest.ProduceRequest("old", 0, -1, bytes.Clone(set))) // nothing to convert
	}
	if got := consumer.ConsumeLegacy(2, "t", 0, 1<<20); len(got) != 9 {
		t.Fatalf("%d records", len(got))
	}
	consumer.ConsumeLegacy(2, "old", 0, 1<<20)
	current.Fetch("t", 0, 0, 0)
	current.Fetch("old", 0, 0, 0)
	var out strings.Builder
	for _, c := range b.Conversions() {
		fmt.Fprintf(&out, "%q v%d: %d produced in %d bytes, %d fetched in %v\n", c.ClientID, c.Version, c.Produced, c.ProducedBytes, c.Fetched, c.FetchedBytes > 9*30)
	}
	want := fmt.Sprintf("\"agent-0.8\" v2: 6 produced in %d bytes, 0 fetched in false\n\"etl-0.10\" v2: 0 produced in 0 bytes, 9 fetched in true\n", 3*len(set))
	if out.String() != want {
		t.Errorf("got\n%s want\n%s", out.String(), want)
	}
	current.Produce("old", 0, newer)
	if got := b.Conversions(); len(got) != 3 || got[1].ClientID != "current" || got[1].Produced != 1 {
		t.Errorf("a new producer on a topic of an old format: %+v", got)
	}
	for _, want := range []string{`{client_id="agent-0.8",api="Produce"} 6`, `{client_id="etl-0.10",api="Fetch"} 9`, `{client_id="current",api="Produce"} 1`} {
		if text := b.Scrape(); !strings.Contains(text, "\ngregor_converted_records_total"+want+"\n") {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	for id, version := range map[string]string{"agent-0.8": "api=Produce version=2", "etl-0.10": "api=Fetch version=2", "current": "api=Produce version=9"} {
		if n := strings.Count(lines.String(), "client_id="+id+" peer=127.0.0.1:"); n != 1 || !strings.Contains(lines.String(), version) {
			t.Errorf("%d lines about %s in\n%s", n, id, lines.String())
		}
	}
}

// An answer of tens of MB is converted while it goes out, in a few MB, whatever it inflates to.
func TestConversionMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("converts over 100 MB")
	}
	const limit = 5 << 20
	b := brokertest.Start(t, t.TempDir(), "flush.messages", "1000000")
	c := b.Dial()
	for _, tc := range []struct {
		topic   string
		codec   batch.Codec
		records int
		batches int
	}{
		{"plain", batch.None, 1000, 24},
		{"packed", batch.Gzip, 8000, 6}, // 8 MB each
		{"wide", batch.Snappy, 4000, 20},
	} {
		c.AutoCreate(tc.topic)
		var w batch.Builder
		w.Reset(batch.Options{Codec: tc.codec, LeaderEpoch: -1})
		value := []byte(strings.Repeat("0123456789", 100))
		for i := range tc.records {
			w.Append(kafkatest.NowMillis(), nil, value[i%300:])
		}
		set, err := w.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		for range tc.batches {
			if got := c.Produce(tc.topic, 0, bytes.Clone(set)); got.ErrorCode != 0 {
				t.Fatalf("%s: error %d for a batch of %d bytes", tc.topic, got.ErrorCode, len(set))
			}
		}
		before := live()
		r := kafkatest.FetchRequest(tc.topic, 0, 0, 0)
		r.Topics[0].Partitions[0].PartitionMaxBytes = 50 << 20
		r.SetVersion(1)
		c.Send(r)
		var size [4]byte
		if _, err := io.ReadFull(c.Conn, size[:]); err != nil {
			t.Fatal(err)
		}
		left, most, buf := int64(binary.BigEndian.Uint32(size[:])), int64(0), make([]byte, 256<<10)
		t.Logf("%s: answer of %d bytes", tc.topic, left)
		for step := 0; left > 0; step++ {
			n, err := c.Conn.Read(buf[:min(left, int64(len(buf)))])
			if err != nil {
				t.Fatal(err)
			}
			left -= int64(n)
			if step%50 == 0 {
				most = max(most, live()-before)
			}
		}
		t.Logf("%s: at most %d bytes live", tc.topic, most)
		if most > limit {
			t.Errorf("%s: %d bytes are live during the answer, want at most %d", tc.topic, most, limit)
		}
	}
}

// live is the heap that is in use.
func live() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
