package broker

import (
	"syscall"
	"testing"

	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// TestRetentionOnFullDisk: retention makes room although nothing can be written any more, the log starts neither.
func TestRetentionOnFullDisk(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := newBroker(t, Config{FS: faults}, t.TempDir())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := b.dial()
	aged(t, b, c, "a", "file.delete.delay.ms", "0")
	before := files(t, b, "a-0", ".log")
	room := faults.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})
	p := b.catalog.ByName("a").Partition(0)
	changed := *p.Topic.Config()
	changed.RetentionBytes = 100
	p.Topic.ConfigPointer.Store(&changed)
	b.retain(t.Context())
	if after := files(t, b, "a-0", ".log"); after >= before {
		t.Errorf("%d segments before, %d after", before, after)
	}
	room()
	b.stopClean()
}
