package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// Without memory to convert while it sends, the broker gives old clients short responses that leave nothing out.
func TestOldVersionsWithoutMemory(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "queued.max.request.bytes", "100000").Dial()
	c.AutoCreate("t")
	var want []kafkatest.LegacyRecord
	for i, count := range []int{300, 1, 300, 5, 1, 200} {
		var records []kafkatest.Record
		for range count {
			r := kafkatest.NewRecord(fmt.Sprint(len(want)), strings.Repeat("x", 1000), kafkatest.NowMillis())
			records = append(records, r)
			want = append(want, kafkatest.LegacyRecord{Offset: int64(len(want)), Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
		}
		if got := c.Produce("t", 0, kafkatest.Batch(t, batch.Codec(i%4), records...)); got.ErrorCode != 0 {
			t.Fatal(got.ErrorCode)
		}
	}
	if n := len(c.FetchLegacy(3, "t", 0, 1<<20).RecordBatches); n == 0 || n > 100_000 {
		t.Errorf("the first response has %d bytes", n)
	}
	for _, version := range []int16{2, 3} {
		for _, maxBytes := range []int32{30_000, 1 << 20} {
			if got := c.ConsumeLegacy(version, "t", 7, maxBytes); !slices.Equal(got, want[7:]) {
				t.Errorf("v%d, %d bytes at a time: %d records that differ from the %d written", version, maxBytes, len(got), len(want)-7)
			}
		}
	}
}
