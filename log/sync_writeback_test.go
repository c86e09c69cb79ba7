package log

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/log/batch"
	"gregor/log/commit"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// reach is how far the calls of a kind in the transcript go into their files.
func reach(faults *faultfs.FS, kind faultfs.Kind) (end int64) {
	for _, op := range faults.Transcript() {
		if op.Kind == kind {
			end = max(end, op.Off+int64(op.Len))
		}
	}
	return end
}

func TestUnsyncedLogIsPacedOnlyBesideAwaitedSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		faults := faultfs.New(newFS(t))
		c := commit.New("/data", nil)
		defer c.Close()
		o := options(faults)
		o.Committer = committedBy(c)
		synced := mustOpen(t, o)
		defer synced.Abandon()
		o.Dir, o.Config.FlushMessages = "/data/bulk-0", 1<<62
		bulk := mustOpen(t, o)
		defer bulk.Abandon()
		must(t, c.Flush(context.Background()))
		b := batchOf(t, 1, 100<<10, 1, batch.Options{})
		write := func() {
			for i := 0; i < 40 && bulk.Err() == nil; i++ {
				mustAppend(t, bulk, b)
			}
		}
		faults.Record()
		if write(); reach(faults, faultfs.StartWriteback) > 0 {
			t.Fatal("writeback was started although nobody waits for syncs")
		}
		fill(t, synced, 1)
		must(t, c.Flush(context.Background()))
		write()
		if left := bulk.Size() - reach(faults, faultfs.AwaitWriteback); left > 2<<20 {
			t.Fatalf("%d bytes are dirty or in flight", left)
		}
		if bulk.RecoveryPoint() != 0 {
			t.Fatal("writeback was taken for a sync")
		}
		faults.Add(faultfs.Rule{Kind: faultfs.AwaitWriteback, Err: syscall.EIO})
		if write(); !errors.Is(bulk.Err(), syscall.EIO) || synced.Err() != nil {
			t.Fatalf("after a failed writeback: %v, and in the other log: %v", bulk.Err(), synced.Err())
		}
	})
}

func TestPowerCutAfterEarlyWriteback(t *testing.T) {
	p := newTestLog(t, nil)
	p.faults.Record()
	for i := range 10 {
		if p.add(300 << 10); i%5 == 0 {
			must(t, p.Flush())
		}
		p.recover(p.mem.CrashClone(rng(uint64(i)), crashfs.Policy{Entry: 1, Partial: 1}), 0, p.HighWatermark(), false)
	}
	if left := p.Size() - reach(p.faults, faultfs.StartWriteback); left > writebackBytes+writebackAlign {
		t.Errorf("writeback of the last %d bytes was not started", left)
	}
}

func TestSmallSyncGetsNoEarlyWriteback(t *testing.T) {
	p := newTestLog(t, nil)
	p.faults.Record()
	for range 10 {
		p.add(64 << 10)
	}
	if started := reach(p.faults, faultfs.StartWriteback); started > 0 {
		t.Errorf("writeback was started up to byte %d, although one sync can take all %d", started, p.Size())
	}
}

func TestMoveBoundsItsDirtyData(t *testing.T) {
	p := newTestLog(t, nil)
	p.run(4, 1<<20, 0)
	must(t, p.mem.MkdirAll("/other"))
	p.faults.Record()
	must(t, p.NewMove("/other").Copy(context.Background()))
	if left := p.Size() - reach(p.faults, faultfs.AwaitWriteback); left > 3*writebackBytes {
		t.Errorf("%d bytes were left to the sync", left)
	}
	must(t, p.mem.MkdirAll("/failing"))
	p.faults.Add(faultfs.Rule{Kind: faultfs.AwaitWriteback, Err: syscall.EIO})
	if err := p.NewMove("/failing").Copy(context.Background()); !errors.Is(err, syscall.EIO) {
		t.Errorf("a failed writeback gave %v", err)
	}
}
