package logdir

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func twoDisks(fsys vfs.FS) SetOptions {
	return SetOptions{Options: onDisk(fsys), Dirs: []string{"/d1", "/d2"}}
}

func powerCut(disk *crashfs.FS) *crashfs.FS {
	return disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
}

// crashedDisks returns two directories after a power cut. Only the commit log of /d1 has the last records of a-0.
func crashedDisks(t *testing.T) (after *crashfs.FS, end int64) {
	disk := crashfs.New()
	s := mustOpenSet(t, twoDisks(disk))
	defer s.Abandon()
	d := s.live()[0]
	mustCreate(t, d, spec("a", 0))
	appendOne(t, d.Partitions()[0].Log())
	synctest.Wait() // for the commit log to be created
	end = appendOne(t, d.Partitions()[0].Log()).LastOffset + 1
	synctest.Wait()
	after = powerCut(disk)
	without := powerCut(after)
	must(t, without.Remove("/d1/gregor-commitlog"))
	if endAfterStart(t, without) >= end {
		t.Fatal("the segment has all records")
	}
	return after, end
}

func endAfterStart(t *testing.T, fsys vfs.FS) int64 {
	t.Helper()
	s := mustOpenSet(t, twoDisks(fsys))
	defer s.Abandon()
	p, found := s.Get(TopicPartition{"a", 0})
	if !found || p.Err() != nil || s.Offline() != nil {
		t.Fatalf("the partition or a directory is offline: %v", s.Offline())
	}
	return p.Log().EndOffset()
}

func moveByHand(t *testing.T, disk *crashfs.FS) {
	must(t, disk.Rename("/d1/a-0", "/d2/a-0"))
	must(t, disk.SyncDir("/d1"))
	must(t, disk.SyncDir("/d2"))
}

func TestReplayWithPowerCuts(t *testing.T) {
	for _, moved := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk, end := crashedDisks(t)
			if moved {
				moveByHand(t, disk)
			}
			fsys, cuts := faultfs.New(disk), make(chan *crashfs.FS, 1000)
			fsys.Observe(func(faultfs.Op) { cuts <- powerCut(disk) })
			must(t, Replay(fsys, twoDisks(fsys).Dirs, nil))
			after := powerCut(disk)
			if survey, err := Look(after, "/d1"); err != nil || survey.Clean || hasCommitLog(after, "/d1") {
				t.Errorf("the directory is clean or has its commit log, or %v", err)
			}
			cuts <- after
			close(cuts)
			for cut := range cuts {
				if got := endAfterStart(t, cut); got != end {
					t.Fatalf("moved %v: the log ends at %d, want %d", moved, got, end)
				}
			}
		})
	}
}

func TestFailedReplayKeepsTheCommitLog(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.Write, faultfs.Sync} {
		synctest.Test(t, func(t *testing.T) {
			disk, end := crashedDisks(t)
			fsys := faultfs.New(disk)
			fsys.Add(faultfs.Rule{Kind: kind, Path: "*.log", Err: syscall.EIO})
			if err := Replay(fsys, []string{"/d1"}, nil); err == nil || !strings.Contains(err.Error(), "a-0") {
				t.Errorf("%s fails: got %v, want an error that names the partition", kind, err)
			}
			moveByHand(t, disk)
			if _, err := OpenSet(twoDisks(fsys)); err == nil {
				t.Errorf("%s fails: the start has dropped the records of the moved partition", kind)
			}
			if got := endAfterStart(t, powerCut(disk)); got != end {
				t.Errorf("%s fails: the log ends at %d, want %d", kind, got, end)
			}
		})
	}
}

func TestMovedPartitionOfAnotherTopicGetsNoRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, end := crashedDisks(t)
		moveByHand(t, disk)
		must(t, replaceFile(disk, "/d2/a-0", topicIDFile, formatTopicID([16]byte{9})))
		if got := endAfterStart(t, disk); got >= end {
			t.Errorf("the log ends at %d", got)
		}
	})
}

func TestMarkerBesideACommitLogIsNotClean(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, _ := crashedDisks(t)
		must(t, WriteMarker(disk, "/d1", 0))
		for _, want := range []bool{false, true} {
			if survey, err := Look(disk, "/d1"); err != nil || survey.Clean != want {
				t.Errorf("got %+v and %v, want clean %v", survey, err, want)
			}
			must(t, Replay(disk, []string{"/d1"}, nil)) // sets the file aside
		}
	})
}

func TestRecordsOfAPartitionThatWasMovedAwayAreSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, end := crashedDisks(t)
		must(t, disk.Rename("/d1/a-0", "/elsewhere"))
		must(t, mustOpenSet(t, twoDisks(disk)).Close())
		after := powerCut(disk)
		entries, err := after.List("/d1")
		must(t, err)
		i := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) == ".unreplayed" })
		if i < 0 {
			t.Fatalf("no file has the records: %v", entries)
		}
		saved, err := vfs.ReadFile(after, "/d1/"+entries[i].Name(), 1<<20)
		must(t, err)
		h, err := batch.ReadHeader(saved)
		if must(t, errors.Join(err, batch.Verify(saved))); h.LastOffset()+1 != end {
			t.Errorf("the saved records end at %d, want %d", h.LastOffset()+1, end)
		}
	})
}
