package logdir

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// limitedOptions open real logs on a file system that refuses to have more than limit files open. The topic "unsynced"
// never asks for a sync.
func limitedOptions(disk *crashfs.FS, limit int) (Options, *faultfs.FS) {
	fsys := faultfs.New(disk)
	opens := []faultfs.Kind{faultfs.Create, faultfs.Open, faultfs.OpenRead, faultfs.List}
	fsys.Add(faultfs.Rule{Err: syscall.EMFILE, Match: func(op faultfs.Op) bool {
		return slices.Contains(opens, op.Kind) && len(disk.OpenFiles()) >= limit
	}})
	return Options{FS: fsys, Dir: testDir, FileLimit: limit, Parallel: 1, Config: func(topic string) log.Config {
		if topic == "unsynced" {
			return log.Config{FlushMessages: math.MaxInt64}
		}
		return log.Config{}
	}}, fsys
}

func syncedAndUnsynced(each int32) (specs []Spec) {
	for i := range each {
		specs = append(specs, spec("synced", i), spec("unsynced", i))
	}
	return specs
}

func TestMorePartitionsThanFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		o, _ := limitedOptions(crashfs.New(), 64)
		d := mustOpen(t, o)
		mustCreate(t, d, syncedAndUnsynced(100)...)
		for end, stop := range []func(*Dir) error{kill, kill, (*Dir).Close} {
			for _, p := range d.Partitions() {
				must(t, p.Err())
				if got := appendOne(t, p.Log()).BaseOffset; got != int64(end) {
					t.Fatalf("%s ends at %d, want %d", p.ID(), got, end)
				}
			}
			must(t, stop(d))
			d = mustOpen(t, o)
		}
		if !d.clean || len(d.Partitions()) != 200 {
			t.Errorf("clean: %v, %d partitions", d.clean, len(d.Partitions()))
		}
		must(t, d.Close())
		if waited := time.Since(start); waited > 0 {
			t.Errorf("waited %v for syncs that nobody was making", waited)
		}
	})
}

func kill(d *Dir) error {
	d.Abandon()
	return nil
}

// TestCrashWhileFilesAreEvicted cuts the power before every change. Whatever a log had counted as synced by then must
// be there, although its file has been closed and opened again in between.
func TestCrashWhileFilesAreEvicted(t *testing.T) {
	for _, syncAll := range []error{nil, vfs.ErrUnsupported} {
		disk := crashfs.New()
		o, fsys := limitedOptions(disk, math.MaxInt)
		o.FileLimit = 8
		if syncAll != nil {
			fsys.Add(faultfs.Rule{Kind: faultfs.SyncAll, Err: syncAll})
		}
		d := mustOpen(t, o)
		mustCreate(t, d, syncedAndUnsynced(2)...)
		all := d.Partitions()
		type cut struct {
			synced []int64
			disk   *crashfs.FS
		}
		var mu sync.Mutex
		var cuts []cut
		random := rand.New(rand.NewPCG(1, 2))
		fsys.Observe(func(op faultfs.Op) {
			if !op.Kind.Changes() {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			var synced []int64
			for _, p := range all {
				synced = append(synced, p.Log().RecoveryPoint())
			}
			for _, policy := range []crashfs.Policy{crashfs.LoseAll(), crashfs.Random()} {
				cuts = append(cuts, cut{synced, disk.CrashClone(random, policy)})
			}
		})
		for range 3 {
			for _, p := range all {
				appendValue(t, p.Log(), "value")
			}
		}
		must(t, d.Close())
		fsys.Observe(nil)
		for _, c := range shorttest.Sample(cuts) {
			o.FS = c.disk
			after := mustOpen(t, o)
			for i, p := range after.Partitions() {
				must(t, p.Err())
				if end := p.Log().EndOffset(); end < c.synced[i] {
					t.Fatalf("%s ends at %d after a cut, but %d was synced", p.ID(), end, c.synced[i])
				}
			}
			after.Abandon()
		}
	}
}
