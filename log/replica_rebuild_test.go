package log

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestAPowerCutDuringARebuildLeavesOneWholeLog(t *testing.T) {
	t.Run("disk", func(t *testing.T) { cutPowerDuringRebuild(t, nil) })
	t.Run("overlayfs", func(t *testing.T) { cutPowerDuringRebuild(t, syscall.EXDEV) })
}

// cutPowerDuringRebuild answers the rename of the complete copy with renameErr.
func cutPowerDuringRebuild(t *testing.T, renameErr error) {
	mem := newFS(t)
	seam := faultfs.New(mem)
	seam.Add(faultfs.Rule{Kind: faultfs.Rename, Err: renameErr, Match: func(op faultfs.Op) bool {
		return op.Name == testDir+"/"+rebuiltDir
	}})
	o := options(seam)
	o.Replicated, o.Config = true, Config{SegmentBytes: 600, Compacted: true}
	l := mustOpen(t, o)
	f := l.Follow(2)
	old, fresh := leaders(t, 1, 0, 3, 6, 9, 12, 15), slices.Concat(leaders(t, 1, 6, 15), leaders(t, 2, 30, 33, 60, 63))
	mustFollow(t, f, old)
	must(t, l.Flush())
	must(t, f.SetHighWatermark(18))

	var cuts []*crashfs.FS
	random := rng(1)
	seam.Observe(func(op faultfs.Op) {
		if op.Kind.Changes() {
			for _, p := range []crashfs.Policy{crashfs.LoseAll(), crashfs.KeepAll(), crashfs.Random()} {
				cuts = append(cuts, mem.CrashClone(random, p))
			}
		}
	})
	r, err := f.Rebuild(0)
	must(t, err)
	mustFollow(t, r.Follower, fresh)
	must(t, r.Install())
	r.Discard()
	seam.Observe(nil)
	if !bytes.Equal(stored(t, l), fresh) || l.HighWatermark() != 18 {
		t.Fatalf("the log is not the copy, or its high watermark is %d instead of 18", l.HighWatermark())
	}
	installed := len(cuts)
	cuts = append(cuts, mem.CrashClone(random, crashfs.LoseAll()))
	mustFollow(t, f, leaders(t, 2, 66))
	must(t, l.Close())

	for i, cut := range shorttest.Sample(cuts) {
		o.FS, o.RecoveryPoint, o.HighWatermark = cut, 18, 18
		l := mustOpen(t, o)
		got := stored(t, l)
		epoch, _ := l.LatestEpoch()
		if !(bytes.Equal(got, fresh) && epoch == 2 || bytes.Equal(got, old) && epoch == 1 && i < installed) {
			t.Fatalf("cut %d of %d: the log ends at %d with epoch %d", i, len(cuts), l.EndOffset(), epoch)
		}
		entries, err := cut.List(testDir)
		must(t, err)
		for _, e := range entries {
			if e.IsDir() {
				t.Fatalf("cut %d: %s is left", i, e.Name())
			}
		}
		l.Abandon()
	}
}

func TestARebuildNeverShortensTheLogOrOutlivesItsEpoch(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	f, old := l.Follow(1), leaders(t, 1, 0, 3)
	mustFollow(t, f, old)
	for _, c := range []struct {
		base int64
		want error
	}{{0, ErrOffsetOutOfRange}, {30, ErrNotFollower}} {
		r, err := f.Rebuild(0)
		must(t, err)
		mustFollow(t, r.Follower, leaders(t, 1, c.base))
		if c.want == ErrNotFollower {
			must(t, l.Lead(2, NoLimit))
		}
		if err := r.Install(); !errors.Is(err, c.want) || !bytes.Equal(stored(t, l), old) {
			t.Errorf("installing a copy that ends at %d: %v, want %v and the old records", c.base+3, err, c.want)
		}
		r.Discard()
	}
}

func TestPurgesAreReportedAndWaitForACopy(t *testing.T) {
	m := newCleanModel(t, 0)
	defer m.l.Abandon()
	var w batch.Builder
	w.Reset(batch.Options{})
	w.Append(m.clock.Now().UnixMilli(), []byte("deleted"), nil)
	tombstone, err := w.Finish(nil)
	must(t, err)
	mustAppend(t, m.l, tombstone)
	round := func(position int64) (below int64) {
		m.l.Purged(1, position, 0)
		fill(t, m.l, 30)
		must(t, m.l.Flush())
		m.clock.advance(2 * cleanRetention * time.Millisecond)
		o := m.options()
		o.Bound = m.l.RecoveryPoint()
		_, err := m.l.Clean(t.Context(), o)
		must(t, err)
		below, _ = m.l.Purged(1, position, 0)
		return below
	}
	if got := []int64{round(0), round(0), round(1)}; !slices.Equal(got, []int64{0, 0, 1}) {
		t.Errorf("purged below %v, want 0 while a replica is at the tombstone, and then 1", got)
	}
	_, generation := m.l.Purged(1, math.MaxInt64, 0)
	if below, _ := m.l.Purged(1, math.MaxInt64, generation); below != 0 {
		t.Errorf("purged below %d since the last generation", below)
	}
	must(t, m.l.Close())
	m.reopen(true)
	defer m.l.Abandon()
	if below, _ := m.l.Purged(1, 0, 0); below != m.l.EndOffset() {
		t.Errorf("after a restart, purged below %d, want the log end %d", below, m.l.EndOffset())
	}
}

func TestALongHistoryOfPurgesOnlyErrsUpwards(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	const n = 3 * maxPurgeSteps
	for i := range int64(n) {
		l.purges.add(n-i, nil)
	}
	for since := range int64(n) {
		if below, _ := l.Purged(1, 0, since); below < n-since || since > n-maxPurgeSteps && below != n-since {
			t.Fatalf("purged below %d since generation %d, want %d", below, since, n-since)
		}
	}
}

func TestAMoveKeepsTheNeedForARebuild(t *testing.T) {
	mem := newFS(t)
	o, l, _ := movable(t, mem)
	defer l.Abandon()
	f, move := l.Follow(math.MaxInt32), l.NewMove(futureDir)
	must(t, move.Copy(t.Context()))
	must(t, f.SetNeedsRebuild(true))
	must(t, move.Finish(t.Context(), Committer{}, promotion(mem)))

	o.FS, o.Dir = mem.CrashClone(rng(1), crashfs.LoseAll()), movedDir
	moved := mustOpen(t, o)
	defer moved.Abandon()
	if !moved.NeedsRebuild() {
		t.Error("after a power cut, the moved log no longer knows that it may lack records")
	}
}

// The copy has the log's old path, which must stay free for a new partition of the same name.
func TestARebuildEndsWhenItsLogLeavesTheDirectory(t *testing.T) {
	for name, leave := range map[string]func(*Log, *crashfs.FS) error{
		"rename": func(l *Log, _ *crashfs.FS) error { return l.Rename(l.Dir() + "-delete") },
		"delete": func(l *Log, _ *crashfs.FS) error { return l.Delete() },
		"close":  func(l *Log, _ *crashfs.FS) error { return l.Close() },
		"move": func(l *Log, mem *crashfs.FS) error {
			return l.NewMove(futureDir).Finish(t.Context(), Committer{}, promotion(mem))
		},
	} {
		t.Run(name, func(t *testing.T) {
			mem := newFS(t)
			_, l, _ := movable(t, mem)
			defer l.Abandon()
			r, err := l.Follow(math.MaxInt32).Rebuild(0)
			must(t, err)
			defer r.Discard()
			must(t, leave(l, mem))
			if _, err := r.Follower.Append(leaders(t, 1, 0), CopyOptions{}); !errors.Is(err, ErrClosed) {
				t.Errorf("appending to the copy: %v, want %v", err, ErrClosed)
			}
			if err := r.Install(); err == nil {
				t.Error("the copy was installed")
			}
		})
	}
}
