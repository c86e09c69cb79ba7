package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// A partition that is closed for writing refuses in a way that clients try again, can be drained, and goes on when it
// is opened; the others are left alone; a restart changes nothing.
func TestClosedPartitions(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "num.partitions", "3")
	c := b.Dial()
	c.AutoCreate("t")
	one := func(partition int32) int16 {
		return c.Produce("t", partition, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "v", Timestamp: kafkatest.NowMillis()})).ErrorCode
	}
	retriable := kerr.NotLeaderForPartition.Code
	if !kerr.IsRetriable(kerr.NotLeaderForPartition) {
		t.Fatal("clients would not try again")
	}
	for p := range int32(3) {
		if code := one(p); code != 0 {
			t.Fatalf("partition %d: error %d", p, code)
		}
	}
	if code := c.SetTopicConfig("t", "gregor.write.enabled", "0,2-"); code != 0 {
		t.Fatalf("closing: error %d", code)
	}
	check := func(when string) {
		for p, want := range []int16{0, retriable, 0} {
			if code := one(int32(p)); code != want {
				t.Errorf("%s: partition %d: error %d, want %d", when, p, code, want)
			}
		}
		if got := c.Fetch("t", 1, 0, 0); got.ErrorCode != 0 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 1 {
			t.Errorf("%s: the closed partition cannot be drained: error %d", when, got.ErrorCode)
		}
	}
	check("closed")
	b.Stop()
	b = brokertest.Start(t, dir, "num.partitions", "3")
	c = b.Dial()
	check("after a restart")
	if code := c.SetTopicConfig("t", "gregor.read.enabled", "false"); code != 0 {
		t.Fatalf("closing for readers: error %d", code)
	}
	if got := c.Fetch("t", 1, 0, 0); got.ErrorCode != retriable {
		t.Errorf("reading a closed partition: error %d, want %d", got.ErrorCode, retriable)
	}
	for _, key := range []string{"gregor.read.enabled", "gregor.write.enabled"} {
		if code := c.SetTopicConfig("t", key, "true"); code != 0 {
			t.Fatalf("opening: error %d", code)
		}
	}
	if code := one(1); code != 0 {
		t.Errorf("opened: error %d", code)
	}
	if got := c.Fetch("t", 1, 0, 0); got.ErrorCode != 0 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 2 {
		t.Errorf("opened: fetch has error %d", got.ErrorCode)
	}
	if code := c.SetTopicConfig("t", "gregor.write.enabled", "some"); code != kerr.InvalidConfig.Code {
		t.Errorf("a wrong value: error %d", code)
	}
}
