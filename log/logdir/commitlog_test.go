package logdir

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// startCommitLog appends to all partitions until their small appends go to the commit log. It runs in a bubble.
func startCommitLog(t *testing.T, d *Dir) {
	t.Helper()
	for _, p := range d.Partitions() {
		appendOne(t, p.Log())
	}
	synctest.Wait()
	if d.CommitStats().CommitLog.Size == 0 {
		t.Fatal("small appends have not created the commit log")
	}
}

func TestOneWriteAcknowledgesAllPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := crashfs.New()
		fsys := faultfs.New(disk)
		d := mustOpen(t, onDisk(fsys))
		defer d.Abandon()
		var specs []Spec
		for i := range int32(50) {
			specs = append(specs, spec("a", i))
		}
		mustCreate(t, d, specs...)
		startCommitLog(t, d)
		fsys.Record()
		for _, p := range d.Partitions() {
			var w batch.Builder
			w.Reset(batch.Options{})
			w.Append(1_700_000_000_000, nil, []byte(p.ID().String()))
			b, err := w.Finish(nil)
			must(t, err)
			h, err := batch.ReadHeader(b)
			must(t, err)
			_, err = p.Log().AppendDeferred(b, h, 0)
			must(t, err)
		}
		d.Partitions()[0].Log().Commit(true)
		syncs := slices.DeleteFunc(fsys.Transcript(), func(op faultfs.Op) bool { return op.Kind != faultfs.Sync })
		if len(syncs) != 1 {
			t.Errorf("syncs for one round: %v", syncs)
		}
		after := disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
		if unreplayed, err := Unreplayed(after, testDir); err != nil || len(unreplayed) != len(specs) {
			t.Errorf("%d partitions await the replay, error %v", len(unreplayed), err)
		}
		again := mustOpen(t, onDisk(after))
		for i, p := range again.Partitions() {
			l := d.Partitions()[i].Log()
			if l.HighWatermark() != l.EndOffset() || p.Err() != nil || p.Log().HighWatermark() != l.EndOffset() {
				t.Fatalf("%s ends at %d, %d was acknowledged; after the power cut: %v", p.ID(), l.EndOffset(), l.HighWatermark(), p.Err())
			}
		}
		must(t, again.Close())
		if _, err := after.Stat(testDir + "/gregor-commitlog"); err == nil {
			t.Error("a clean stop has left the commit log")
		}
	})
}
