package log

import (
	"bytes"
	"slices"
	"syscall"
	"testing"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// TestStartOnFullDisk: a power cut took the indexes of a segment that was just sealed, and there is no room to write them again. They are hints.
func TestStartOnFullDisk(t *testing.T) {
	mem := newFS(t)
	o := options(mem)
	o.Config = Config{SegmentBytes: 2000, IndexIntervalBytes: 100}
	l := mustOpen(t, o)
	want := fill(t, l, 5)
	must(t, l.Flush())
	for len(*l.list.Load()) == 1 {
		for at, b := range fill(t, l, 1) {
			want[at] = b
		}
	}
	for _, s := range *l.list.Load() {
		must(t, s.data.file.Sync())
	}
	must(t, mem.SyncDir(testDir))
	end := l.EndOffset()
	seam := faultfs.New(mem.CrashClone(rng(1), crashfs.LoseAll()))
	for _, kind := range []faultfs.Kind{faultfs.Create, faultfs.Write} {
		seam.Add(faultfs.Rule{Kind: kind, Err: syscall.ENOSPC})
	}
	o.FS = seam
	l = mustOpen(t, o)
	must(t, l.Flush())
	sameBatches(t, readAll(t, l, 0, ToHighWatermark), want, 0, end)
	must(t, l.Close())
}

// The epochs below the log start are dropped at Open, which is no reason to need room.
func TestStartOnFullDiskWithOutdatedEpochs(t *testing.T) {
	seam := faultfs.New(newFS(t))
	o := options(seam)
	l := mustOpen(t, o)
	mustFollow(t, l.Follow(2), slices.Concat(leaders(t, 1, 0), leaders(t, 2, 3)))
	must(t, l.Close())
	seam.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})
	o.Clean, o.RecoveryPoint, o.LogStart = true, 6, 4
	l = mustOpen(t, o)
	defer l.Abandon()
	if want := (epochList{{2, 4}}); !slices.Equal(l.epochs(), want) {
		t.Fatalf("epochs are %v, want %v", l.epochs(), want)
	}
}

// A leader whose disk is full loses its partitions, and then has to remove the records that nobody has copied.
func TestTruncationOnFullDisk(t *testing.T) {
	for _, path := range []string{"*.tmp", "*.index", "*.timeindex"} {
		seam := faultfs.New(newFS(t))
		o := options(seam)
		o.Replicated, o.Config.IndexIntervalBytes = true, 100
		l := mustOpen(t, o)
		f, kept := l.Follow(3), leaders(t, 1, 0, 3, 6)
		mustFollow(t, f, slices.Concat(kept, leaders(t, 2, 9, 12)))
		free := seam.Add(faultfs.Rule{Kind: faultfs.Write, Path: path, Err: syscall.ENOSPC})
		if err := f.Truncate(9, noCheckpoints); err != nil {
			wantErr(t, err, ErrNoSpace)
		}
		must(t, l.Err())
		free()
		must(t, f.Truncate(9, noCheckpoints))
		next := leaders(t, 3, 9)
		mustFollow(t, f, next)
		if !bytes.Equal(stored(t, l), slices.Concat(kept, next)) {
			t.Errorf("%s: the log has other records", path)
		}
		if got, want := filesOf(t, seam)[epochFile], (epochList{{1, 0}, {3, 9}}).encode(); got != string(want) {
			t.Errorf("%s: the epoch checkpoint is %q, want %q", path, got, want)
		}
		l.Abandon()
	}
}
