package broker

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// TestDiskWithAnOlderTopic: a topic was deleted and made anew while one disk was away. What comes back with the disk is no rival of the new topic's partition.
func TestDiskWithAnOlderTopic(t *testing.T) {
	base := t.TempDir()
	dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
	value := func(v string) []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", v, kafkatest.NowMillis()))
	}
	b := startBroker(t, dirs)
	c := b.dial()
	c.CreateTopic("a", 2)
	for range 5 {
		c.Produce("a", 1, value("old"))
	}
	b.stopClean()

	faults := faultfs.New(vfs.OS())
	remove := faults.Add(faultfs.Rule{Kind: faultfs.Stat, Path: filepath.Join(base, "d2"), Err: syscall.EIO})
	b = newBroker(t, Config{FS: faults}, dirs)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c = b.dial()
	if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 3, kafkatest.DeleteTopicsRequest("a")).Topics[0]; got.ErrorCode != 0 {
		t.Fatalf("deleting the old topic: error %d", got.ErrorCode)
	}
	c.CreateTopic("a", 2)
	if got := c.Produce("a", 1, value("new")); got.ErrorCode != 0 {
		t.Fatalf("producing to the new topic: error %d", got.ErrorCode)
	}
	b.stopClean()
	remove()

	b = startBroker(t, dirs)
	got := b.dial().Fetch("a", 1, 0, 0)
	if got.ErrorCode != 0 || fmt.Sprint(kafkatest.Values(t, got.RecordBatches, 0)) != "[new]" {
		t.Errorf("with the disk back: error %d, %v", got.ErrorCode, kafkatest.Values(t, got.RecordBatches, 0))
	}
}
