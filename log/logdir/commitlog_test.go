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

func appendDeferred(t *testing.T, p *Partition, size int) {
	t.Helper()
	var w batch.Builder
	w.Reset(batch.Options{})
	w.Append(1_700_000_000_000, []byte(p.ID().String()), make([]byte, size))
	b, err := w.Finish(nil)
	must(t, err)
	h, err := batch.ReadHeader(b)
	must(t, err)
	_, err = p.Log().AppendDeferred(b, h, 0)
	must(t, err)
}

// withCommitLog runs test in a bubble, with partitions that use the commit log.
func withCommitLog(t *testing.T, partitions int32, test func(*testing.T, *Dir, *faultfs.FS)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		fsys := faultfs.New(crashfs.New())
		d := mustOpen(t, onDisk(fsys))
		defer d.Abandon()
		for i := range partitions {
			mustCreate(t, d, spec("a", i))
		}
		startCommitLog(t, d)
		fsys.Record()
		test(t, d, fsys)
	})
}

func countCalls(fsys *faultfs.FS, kind faultfs.Kind) int {
	return len(slices.DeleteFunc(fsys.Transcript(), func(op faultfs.Op) bool { return op.Kind != kind }))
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
			appendDeferred(t, p, 10)
		}
		d.Partitions()[0].Log().Commit(true)
		if syncs := countCalls(fsys, faultfs.Sync); syncs != 1 {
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

func TestDeferredAppendsShareTheSyncOfTheirSegment(t *testing.T) {
	withCommitLog(t, 1, func(t *testing.T, d *Dir, fsys *faultfs.FS) {
		p := d.Partitions()[0]
		wantSyncs := func(want int) {
			t.Helper()
			synctest.Wait()
			if l, syncs := p.Log(), countCalls(fsys, faultfs.Sync); syncs != want || l.HighWatermark() != l.EndOffset() {
				t.Fatalf("%d syncs have acknowledged %d of %d, want %d syncs", syncs, l.HighWatermark(), l.EndOffset(), want)
			}
		}
		for range 4 {
			appendDeferred(t, p, 40<<10)
			synctest.Wait()
		}
		p.Log().Commit(false)
		wantSyncs(1)
		appendDeferred(t, p, 300<<10) // worth a sync by itself
		wantSyncs(2)
	})
}

func TestBusyPartitionWritesSmallAppendsOnce(t *testing.T) {
	withCommitLog(t, 1, func(t *testing.T, d *Dir, fsys *faultfs.FS) {
		p := d.Partitions()[0]
		// round appends so many batches, and returns the number of writes to the commit log.
		round := func(batches int) uint64 {
			before := d.CommitStats().CommitLog.Writes
			for range batches {
				appendDeferred(t, p, 20<<10)
			}
			p.Log().Commit(false)
			synctest.Wait()
			if l := p.Log(); l.HighWatermark() != l.EndOffset() {
				t.Fatalf("%d of %d records are acknowledged", l.HighWatermark(), l.EndOffset())
			}
			return d.CommitStats().CommitLog.Writes - before
		}
		round(7)
		early := countCalls(fsys, faultfs.StartWriteback)
		for range 4 {
			if writes := round(1) + round(7); writes != 0 {
				t.Fatalf("%d writes to the commit log between large backlogs", writes)
			}
		}
		if n := countCalls(fsys, faultfs.StartWriteback) - early; n != 0 {
			t.Errorf("%d small syncs were split by an early writeback", n)
		}
		round(1)
		round(1)
		if writes := round(1); writes != 1 {
			t.Errorf("%d writes to the commit log after the load has fallen, want 1", writes)
		}
	})
}

func TestEvenlyFilledPartitionsAreNotWrittenBackTogether(t *testing.T) {
	const partitions = 40
	withCommitLog(t, partitions, func(t *testing.T, d *Dir, fsys *faultfs.FS) {
		total := 0
		for round := range 33 {
			for _, p := range d.Partitions() {
				appendDeferred(t, p, 8<<10)
				p.Log().Commit(true)
				synctest.Wait()
			}
			started := countCalls(fsys, faultfs.StartWriteback) - total
			if total += started; started > partitions/4 {
				t.Fatalf("%d partitions were sent to the disk in round %d", started, round)
			}
		}
		if total < partitions {
			t.Errorf("only %d partitions were sent to the disk", total)
		}
	})
}
