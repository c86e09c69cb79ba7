package logdir

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// bulkBytes is more than the commit log is preferred for on any disk.
const bulkBytes = 7 << 20

// startCommitLog appends to all partitions until their small appends go to the commit log. It runs in a bubble.
func startCommitLog(t *testing.T, d *Dir) {
	t.Helper()
	for _, p := range d.Partitions() {
		appendOne(t, p.Log())
	}
	synctest.Wait()
	if commitStats(d).CommitLog.Size == 0 {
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
	_, err = p.Log().Append(b, h, log.AppendOptions{Deferred: true})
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
		appendDeferred(t, p, bulkBytes) // worth a sync by itself
		wantSyncs(1)
		for range 4 {
			appendDeferred(t, p, 40<<10)
			synctest.Wait()
		}
		p.Log().Commit(false)
		wantSyncs(2)
	})
}

func TestBusyPartitionWritesSmallAppendsOnce(t *testing.T) {
	withCommitLog(t, 1, func(t *testing.T, d *Dir, fsys *faultfs.FS) {
		p := d.Partitions()[0]
		// round appends a batch, and returns the number of writes to the commit log.
		round := func(size int) uint64 {
			before := commitStats(d).CommitLog.Writes
			appendDeferred(t, p, size)
			p.Log().Commit(false)
			synctest.Wait()
			if l := p.Log(); l.HighWatermark() != l.EndOffset() {
				t.Fatalf("%d of %d records are acknowledged", l.HighWatermark(), l.EndOffset())
			}
			return commitStats(d).CommitLog.Writes - before
		}
		for range 2 {
			round(bulkBytes)
			early := countCalls(fsys, faultfs.StartWriteback)
			if writes := round(140<<10) + round(140<<10); writes != 0 {
				t.Fatalf("%d writes to the commit log between large backlogs", writes)
			}
			if n := countCalls(fsys, faultfs.StartWriteback) - early; n != 0 {
				t.Errorf("%d small syncs were split by an early writeback", n)
			}
		}
		if writes := round(140 << 10); writes != 1 {
			t.Errorf("%d writes to the commit log after the load has fallen, want 1", writes)
		}
	})
}

// A pass may find a partition between the end of its log and the end of its deletion.
func TestDeletedPartitionIsNotReportedAsOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		fsys := faultfs.New(crashfs.New())
		opts := onDisk(fsys)
		opts.Logger = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn}))
		d := mustOpen(t, opts)
		defer d.Abandon()
		mustCreate(t, d, spec("a", 0))
		startCommitLog(t, d)
		p := d.Partitions()[0]
		appendOne(t, p.Log())
		synctest.Wait()
		passes := 0
		fsys.Observe(func(op faultfs.Op) {
			if op.Kind == faultfs.SyncDir && op.Name == testDir && len(d.commitLog.Unsynced()) > 0 {
				<-d.commitLog.Drain(true)
				passes++
			}
		})
		must(t, d.Delete(p.ID()))
		if passes == 0 || logged.Len() > 0 {
			t.Errorf("%d passes during the deletion have logged %q", passes, &logged)
		}
	})
}

// The first partition stays known to the commit log until a pass, while the name already leads to the third.
func TestPartitionWithAReusedNameIsDeletedFromTheCommitLog(t *testing.T) {
	withCommitLog(t, 2, func(t *testing.T, d *Dir, _ *faultfs.FS) {
		s := spec("b", 0)
		create := func() *Partition {
			mustCreate(t, d, s)
			all := d.Partitions()
			return all[slices.IndexFunc(all, func(p *Partition) bool { return p.ID() == s.TopicPartition })]
		}
		write := func(p *Partition) {
			appendOne(t, p.Log())
			synctest.Wait()
		}
		write(create())
		must(t, d.Delete(s.TopicPartition))
		create()
		must(t, d.Delete(s.TopicPartition))
		third := create()
		write(third)
		<-d.commitLog.Drain(true)
		write(third)
		if !slices.Contains(d.commitLog.Unsynced(), s.String()) {
			t.Fatal("the last append has not used the commit log")
		}
		must(t, d.Delete(s.TopicPartition))
		if slices.Contains(d.commitLog.Unsynced(), s.String()) {
			t.Error("the commit log still keeps the records of the deleted partition")
		}
	})
}

func TestDeletionThatIsNotDurableIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		fsys := faultfs.New(crashfs.New())
		opts := onDisk(fsys)
		opts.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		d := mustOpen(t, opts)
		defer d.Abandon()
		mustCreate(t, d, spec("a", 0))
		startCommitLog(t, d)
		p := d.Partitions()[0]
		appendOne(t, p.Log())
		fsys.Add(faultfs.Rule{Kind: faultfs.SyncDir, Err: syscall.EIO})
		if d.Delete(p.ID()) == nil {
			t.Fatal("the deletion has succeeded")
		}
		<-d.commitLog.Drain(true)
		if !bytes.Contains(logged.Bytes(), []byte("the commit log cannot be freed")) {
			t.Errorf("the log has only %q", &logged)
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
