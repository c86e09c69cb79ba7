package log

import (
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
)

// TestSnapshotComesBack: a power cut takes a batch but not the producer snapshot after it, which the start removes. A second one must not bring the snapshot back:
// the batch that the client repeats would be taken for one that is there.
func TestSnapshotComesBack(t *testing.T) {
	mem := newFS(t)
	o := options(mem)
	l := mustOpen(t, o)
	of := func(id int64, seq int32) []byte {
		return batchOf(t, 1, 10, 1000, batch.Options{Producer: &batch.Producer{ID: id, Sequence: seq}})
	}
	mustAppend(t, l, of(1, 0))
	must(t, l.Flush())
	mustAppend(t, l, of(1, 1))
	l.mu.Lock()
	l.snapshots.since = snapshotEvery
	l.mu.Unlock()
	must(t, l.Tick())
	name := l.Dir() + "/" + fileName(2, snapshotExt)
	f, err := mem.Open(name)
	must(t, err)
	must(t, f.Sync())
	must(t, f.Close())
	must(t, mem.SyncDir(l.Dir()))

	o.FS = mem.CrashClone(rng(1), crashfs.LoseAll())
	mem = o.FS.(*crashfs.FS)
	o.RecoveryPoint = 1
	l = mustOpen(t, o)
	if l.EndOffset() != 1 {
		t.Fatalf("the log ends at %d", l.EndOffset())
	}
	for seq := range int32(3) {
		mustAppend(t, l, of(2, seq))
	}
	must(t, l.Flush())

	o.FS = mem.CrashClone(rng(1), crashfs.LoseAll())
	l = mustOpen(t, o)
	if a := mustAppend(t, l, of(1, 1)); a.Duplicate {
		t.Errorf("a batch that is not in the log is a duplicate: %+v", a)
	}
	must(t, l.Close())
}
