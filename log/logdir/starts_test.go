package logdir

import (
	"math/rand/v2"
	"syscall"
	"testing"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestCheckpointOfSomeStarts(t *testing.T) {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	d := mustOpen(t, serial(fsys))
	defer d.Abandon()
	mustCreate(t, d, spec("a", 0), spec("a", 1), spec("a", 2), spec("a", 3))
	for i := range int32(4) {
		l := fake(t, d, "a", i)
		l.mu.Lock()
		l.start = 7
		l.mu.Unlock()
	}
	wantStored := func(starts ...int64) {
		t.Helper()
		cut := reopen(t, disk.CrashClone(rand.New(rand.NewPCG(1, 2)), crashfs.LoseAll()))
		defer cut.Abandon()
		for i, want := range starts {
			if got := fake(t, cut, "a", int32(i)).opts.LogStart; got != want {
				t.Errorf("after a power cut, partition %d starts at %d, want %d", i, got, want)
			}
		}
	}
	must(t, d.checkpointStartsOf([]TopicPartition{{"a", 0}, {"elsewhere", 0}}))
	wantStored(7, -1, -1, -1)

	d.checkpoints.waiting.add([]TopicPartition{{"a", 2}})
	must(t, d.checkpointStartsOf([]TopicPartition{{"a", 1}}))
	wantStored(7, 7, 7, -1)

	repair := fsys.Add(faultfs.Rule{Kind: faultfs.SyncDir, Err: syscall.EIO})
	wantIs(t, d.checkpointStartsOf([]TopicPartition{{"a", 3}}), syscall.EIO)
	repair()
	must(t, d.checkpointStartsOf([]TopicPartition{{"a", 3}}))
	wantStored(7, 7, 7, 7)
}
