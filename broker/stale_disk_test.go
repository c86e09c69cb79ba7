package broker_test

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// A topic is deleted and created again while one disk is offline. The old partition on that disk must not replace the
// new one.
func TestDiskWithAnOlderTopic(t *testing.T) {
	base := t.TempDir()
	dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
	value := func(v string) []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", v, kafkatest.NowMillis()))
	}
	b := brokertest.Start(t, dirs)
	c := b.Dial()
	c.CreateTopic("a", 2)
	for range 5 {
		c.Produce("a", 1, value("old"))
	}
	b.Stop()

	faults := faultfs.New(vfs.OS())
	remove := faults.Add(faultfs.Rule{Kind: faultfs.Stat, Path: filepath.Join(base, "d2"), Err: syscall.EIO})
	b = brokertest.New(t, broker.Config{FS: faults}, dirs)
	b.MustStart()
	c = b.Dial()
	if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 3, kafkatest.DeleteTopicsRequest("a")).Topics[0]; got.ErrorCode != 0 {
		t.Fatalf("deleting the old topic: error %d", got.ErrorCode)
	}
	c.CreateTopic("a", 2)
	if got := c.Produce("a", 1, value("new")); got.ErrorCode != 0 {
		t.Fatalf("producing to the new topic: error %d", got.ErrorCode)
	}
	b.Stop()
	remove()

	b = brokertest.Start(t, dirs)
	got := b.Dial().Fetch("a", 1, 0, 0)
	if got.ErrorCode != 0 || fmt.Sprint(kafkatest.Values(t, got.RecordBatches, 0)) != "[new]" {
		t.Errorf("with the disk back: error %d, %v", got.ErrorCode, kafkatest.Values(t, got.RecordBatches, 0))
	}
}
