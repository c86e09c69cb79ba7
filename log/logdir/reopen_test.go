package logdir

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log"
	"gregor/log/compact"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// fillAfter lets n changes succeed, and fails the following ones until makeRoom is called.
func fillAfter(fsys *faultfs.FS, n int) (makeRoom func()) {
	changes := func(op faultfs.Op) bool { return op.Kind.Changes() }
	return fsys.Add(faultfs.Rule{After: n, Err: syscall.ENOSPC, Match: changes})
}

// awaitReopen lets the Set try once, in a synctest bubble.
func awaitReopen() {
	time.Sleep(reopenInterval)
	synctest.Wait()
}

// rebuild replaces the log with a copy of it.
func (f *follower) rebuild() error {
	r, err := f.Rebuild(0)
	if err != nil {
		return err
	}
	defer r.Discard()
	for offset := range f.log.EndOffset() {
		if _, err := r.Follower.Append(f.batches[offset], log.CopyOptions{}); err != nil {
			return err
		}
	}
	return r.Install()
}

// compact merges the sealed segments. No key repeats, so all records stay.
func (f *follower) compact() error {
	f.log.SetConfig(log.Config{Compacted: true})
	done, err := f.log.Clean(f.t.Context(), log.CleanOptions{Bound: 8, Index: compact.Limits{Bytes: 1 << 16}})
	if err == nil && done.SegmentsOld <= done.SegmentsNew {
		f.t.Errorf("no segments were merged: %+v", done)
	}
	return err
}

// The disk fills up at every call of each change. Afterwards the replica has what it had reported, and goes on.
func TestLogGoesOnAfterAFullDisk(t *testing.T) {
	for name, change := range map[string]struct {
		run  func(*follower) error
		kept int64
	}{
		"append": {func(f *follower) error {
			f.epoch++
			_, err := f.Append(f.next(4), log.CopyOptions{})
			return errors.Join(err, f.log.Flush())
		}, 8},
		"truncate in a segment": {func(f *follower) error { return f.set.Truncate(followed(), f.Follower, 4) }, 4},
		"truncate a segment":    {func(f *follower) error { return f.set.Truncate(followed(), f.Follower, 3) }, 3},
		"start over":            {func(f *follower) error { return f.set.StartOver(followed(), f.Follower, 20) }, 0},
		"rebuild":               {(*follower).rebuild, 8},
		"compact":               {(*follower).compact, 8},
		"delete records":        {func(f *follower) error { return f.log.AdvanceStart(7) }, 8},
	} {
		for n, failed := 0, true; failed && !t.Failed(); n += shorttest.Stride() {
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { failed = changeOnFullDisk(t, n, change.run, change.kept) })
			})
		}
	}
}

// changeOnFullDisk reports whether the change has failed.
func changeOnFullDisk(t *testing.T, room int, change func(*follower) error, kept int64) bool {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	f := startFollower(t, fsys, false)
	defer f.set.Abandon()
	for f.epoch = 0; f.epoch < 4; f.epoch++ {
		f.commit(2)
	}
	must(t, f.set.Checkpoint())
	synctest.Wait()

	makeRoom := fillAfter(fsys, room)
	err := change(f)
	awaitReopen()
	makeRoom()
	awaitReopen()

	must(t, f.partition().Err())
	f.follow()
	must(t, f.log.Err())
	f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()), kept)
	f.epoch += 2
	f.commit(4)
	f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()), f.log.EndOffset())
	return err != nil
}

func TestRecordsWhoseSyncFailedAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := faultfs.New(crashfs.New())
		f := startFollower(t, fsys, false)
		defer f.set.Abandon()
		f.commit(1)
		makeRoom := fsys.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.ENOSPC})
		_, err := f.Append(f.next(1), log.CopyOptions{})
		must(t, err)
		wantIs(t, f.log.Flush(), log.ErrOffline)

		awaitReopen()
		slice, err := f.partition().Log().Fetch(log.FetchRequest{
			Offset: 0, MaxBytes: 1, Limit: log.ToHighWatermark, MinOne: true,
		})
		must(t, err) // the synced record can be read while the disk is full
		slice.Release()

		makeRoom()
		awaitReopen()
		if l := f.partition().Log(); l.Err() != nil || l.EndOffset() != 1 || l.HighWatermark() != 1 {
			t.Fatalf("end %d and high watermark %d, want 1: %v", l.EndOffset(), l.HighWatermark(), l.Err())
		}
	})
}

func TestLogStaysOfflineIfOpeningItIsNotSafe(t *testing.T) {
	for name, c := range map[string]struct {
		flushMessages int64
		cause         error
	}{
		"the disk has failed":            {1, syscall.EIO},
		"unsynced records are committed": {1000, syscall.EIO},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys := faultfs.New(crashfs.New())
				f := startFollower(t, fsys, false)
				defer f.set.Abandon()
				f.commit(1)
				f.log.SetConfig(log.Config{FlushMessages: c.flushMessages})
				heal := fsys.Add(faultfs.Rule{Kind: faultfs.Sync, Err: c.cause})
				_, err := f.Append(f.next(1), log.CopyOptions{})
				must(t, err)
				wantIs(t, f.log.Flush(), log.ErrOffline)
				heal()
				awaitReopen()
				wantIs(t, f.partition().Log().Err(), c.cause)
			})
		})
	}
}
