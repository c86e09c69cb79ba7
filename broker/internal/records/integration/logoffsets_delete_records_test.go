package integration_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// deletedBy shows errors and low watermarks.
func deletedBy(c *kafkatest.Client, version int16, r *kmsg.DeleteRecordsRequest) string {
	c.T.Helper()
	out := ""
	for _, rt := range kafkatest.Do[*kmsg.DeleteRecordsResponse](c, version, r).Topics {
		for _, p := range rt.Partitions {
			out += fmt.Sprint(p.ErrorCode, p.LowWatermark, " ")
		}
	}
	return out
}

func TestDeleteRecords(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.CreateAgedTopic("a", "retention.ms", "-1")
	c.CreateAgedTopic("compacted", "cleanup.policy", "compact")
	c.CreateAgedTopic("both", "cleanup.policy", "compact,delete", "retention.ms", "-1")
	c.CreateAgedTopic("kept", "cleanup.policy", "")
	c.FindCoordinator("g")
	code := func(k *kerr.Error) string { return fmt.Sprint(k.Code, -1, " ") }
	for i, tc := range []struct {
		topic     string
		partition int32
		offsets   []int64
		want      string
	}{
		{"a", 0, []int64{0}, "0 0 "},
		{"a", 0, []int64{2, 1, 3}, "0 3 "}, // of a partition that is there twice the last one counts
		{"a", 0, []int64{6}, code(kerr.OffsetOutOfRange)},
		{"a", 0, []int64{-2}, code(kerr.OffsetOutOfRange)},
		{"a", 0, []int64{-1 << 63}, code(kerr.OffsetOutOfRange)},
		{"a", 0, []int64{4}, "0 4 "},
		{"a", 1, []int64{1}, code(kerr.UnknownTopicOrPartition)},
		{"a", -1, []int64{1}, code(kerr.UnknownTopicOrPartition)},
		{"nope", 0, []int64{1}, code(kerr.UnknownTopicOrPartition)},
		{"compacted", 0, []int64{1}, code(kerr.PolicyViolation)},
		{"compacted", 0, []int64{99}, code(kerr.PolicyViolation)},
		{"kept", 0, []int64{1}, code(kerr.PolicyViolation)},
		{"both", 0, []int64{-1}, "0 5 "},
		{replica.OffsetsTopic, 0, []int64{0}, code(kerr.InvalidTopicException)},
	} {
		if got := deletedBy(c, int16(i%3), kafkatest.DeleteRecordsRequest(tc.topic, tc.partition, tc.offsets...)); got != tc.want {
			t.Errorf("%s-%d %v: %s, want %s", tc.topic, tc.partition, tc.offsets, got, tc.want)
		}
	}
	if got := c.OffsetAt("a", kafkatest.TimeEarliest); got != "0 -1 4 0" {
		t.Errorf("log start is %s", got)
	}
	if got := c.Fetch("a", 0, 3, 0); got.ErrorCode != kerr.OffsetOutOfRange.Code {
		t.Errorf("fetching what was deleted: error %d", got.ErrorCode)
	}
	b.Kill() // as killed right after the answer
	b = brokertest.Start(t, dir)
	c = b.Dial()
	if got := c.OffsetAt("a", kafkatest.TimeEarliest); got != "0 -1 4 1" && got != "0 -1 4 0" {
		t.Errorf("after a kill the log start is %s", got)
	}
	if got := c.Produce("both", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", time.Now().UnixMilli()))); got.BaseOffset != 5 {
		t.Errorf("after a kill the next offset is %d", got.BaseOffset)
	}
	brokertest.Part[*maintenance.Manager](b).CheckRetention()
	waittest.For(t, func() bool { return b.CountFiles("a-0", ".log") == 1 })
}

// The start may lie inside of a segment, and a consumer begins there.
func TestDeleteRecordsInOneSegment(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.CreateTopic("a", 1)
	for i := range 4 {
		c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint("v", i), kafkatest.NowMillis())))
	}
	if got := deletedBy(c, 2, kafkatest.DeleteRecordsRequest("a", 0, 2)); got != "0 2 " {
		t.Fatal(got)
	}
	b.Kill()
	b = brokertest.Start(t, dir)
	c = b.Dial()
	if got := c.Fetch("a", 0, 2, 0); fmt.Sprint(kafkatest.Values(t, got.RecordBatches, 2)) != "[v2 v3]" || got.LogStartOffset != 2 {
		t.Errorf("%v, log start %d", kafkatest.Values(t, got.RecordBatches, 2), got.LogStartOffset)
	}
}

// No success is answered when the start cannot be written.
func TestDeleteRecordsNotDurable(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir())
	c := b.Dial()
	c.CreateAgedTopic("a", "retention.ms", "-1")
	for _, kind := range []faultfs.Kind{faultfs.Create, faultfs.Write, faultfs.Sync, faultfs.Rename, faultfs.SyncDir} {
		remove := faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
		start := b.Topic("a").Partition(0).Log.StartOffset()
		got := deletedBy(c, 2, kafkatest.DeleteRecordsRequest("a", 0, start+1))
		remove()
		if want := fmt.Sprint(kerr.KafkaStorageError.Code, -1, " "); got != want {
			t.Errorf("%s fails: %s, want %s", kind, got, want)
		}
	}
}
