package logdir

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestCreateRefuses(t *testing.T) {
	fsys := crashfs.New()
	d := mustOpen(t, fakeOptions(fsys))
	mustCreate(t, d, spec("a", 0))
	writeFile(t, fsys, filepath.Join(testDir, "b-0", "x"), "")
	cases := []struct {
		name string
		spec Spec
		want error
	}{
		{"there", spec("a", 0), ErrExists},
		{"directory there", spec("b", 0), ErrExists},
		{"negative", spec("a", -1), nil},
		{"no name", spec("", 0), nil},
		{"a path", spec("../x", 0), nil},
		{"a space", spec("a b", 0), nil},
		{"too long", spec(strings.Repeat("x", 254), 0), nil},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, err := d.Create(spec("z", 0), c.spec)
			if err == nil || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("error is %v, want %v", err, c.want)
			}
			if got := names(d); got != "a-0" {
				t.Errorf("partitions are %q", got)
			}
			if _, err := fsys.Stat(filepath.Join(testDir, "z-0")); err == nil {
				t.Error("the other partition was left behind")
			}
		})
	}
	mustCreate(t, d, spec("z", 0))
	_, err := d.Create(spec("y", 0), spec("y", 0))
	wantIs(t, err, ErrExists)
	mustCreate(t, d, spec("y", 0))
	must(t, d.Close())
	_, err = d.Create(spec("x", 0))
	wantIs(t, err, ErrClosed)
	wantIs(t, d.Delete(TopicPartition{"a", 0}), ErrClosed)
	wantIs(t, d.Checkpoint(), ErrClosed)
}

func TestCreateFailsAsAWhole(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.MkdirAll, faultfs.Create, faultfs.Write, faultfs.Sync, faultfs.SyncDir} {
		t.Run(string(kind), func(t *testing.T) {
			disk := crashfs.New()
			f := faultfs.New(disk)
			o := serial(f)
			d := mustOpen(t, o)
			remove := f.Add(faultfs.Rule{Kind: kind, Path: testDir, After: 1, Times: 1, Err: syscall.ENOSPC})
			_, err := d.Create(spec("a", 0), spec("a", 1), spec("a", 2))
			wantIs(t, err, syscall.ENOSPC)
			remove()
			list, err := f.List(testDir)
			must(t, err)
			for _, e := range list {
				if e.IsDir() {
					t.Errorf("%s was left behind", e.Name())
				}
			}
			mustCreate(t, d, spec("a", 0), spec("a", 1), spec("a", 2))
			must(t, d.Close())
			if open := disk.OpenFiles(); len(open) != 0 {
				t.Errorf("left open: %v", open)
			}
		})
	}
}

func TestLargeCreateLimitsOpenFilesAndFailsAsAWhole(t *testing.T) {
	disk := crashfs.New()
	f := faultfs.New(disk)
	d := mustOpen(t, serial(f))
	var specs []Spec
	for i := range int32(1000) {
		specs = append(specs, spec("a", i))
	}
	var open []string
	f.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Err: syscall.ENOSPC, Match: func(op faultfs.Op) bool {
		if !strings.Contains(op.String(), "last-0") {
			return false
		}
		open = disk.OpenFiles()
		return true
	}})
	_, err := d.Create(append(specs, spec("last", 0))...)
	wantIs(t, err, syscall.ENOSPC)
	if n := strings.Count(strings.Join(open, " "), topicIDFile); n > 0 {
		t.Errorf("%d %s files were still open", n, topicIDFile)
	}
	if _, err := f.Stat(testDir + "/a-0"); err == nil {
		t.Error("a-0 was left behind")
	}
	must(t, d.Close())
}

func TestThousandPartitionsAreMadeWithFewSyncs(t *testing.T) {
	f := faultfs.New(crashfs.New())
	d := mustOpen(t, fakeOptions(f))
	var specs []Spec
	for i := range int32(1000) {
		specs = append(specs, spec("a", i))
	}
	f.Record()
	mustCreate(t, d, specs...)
	syncs := make(map[faultfs.Kind]int)
	for _, o := range f.Transcript() {
		syncs[o.Kind]++
	}
	// Each has a directory and partition.metadata. What they share is synced once.
	if n := syncs[faultfs.Sync] + syncs[faultfs.SyncDir] + syncs[faultfs.SyncAll]; n > 2*len(specs)+10 {
		t.Errorf("%d syncs: %v", n, syncs)
	}
	must(t, d.Close())
	f.Record()
	d = mustOpen(t, fakeOptions(f))
	for _, o := range f.Transcript() {
		syncs := o.Kind == faultfs.SyncDir || o.Kind == faultfs.SyncAll
		if o.Kind.Changes() && o.Kind != faultfs.Lock && o.Kind != faultfs.Remove && !syncs {
			t.Errorf("the start changed the disk: %s", o)
		}
	}
	if len(d.Partitions()) != 1000 {
		t.Errorf("%d partitions", len(d.Partitions()))
	}
	must(t, d.Close())
}

func TestStaleCheckpointEntries(t *testing.T) {
	disk := crashfs.New()
	d := mustOpen(t, fakeOptions(disk))
	mustCreate(t, d, spec("a", 0))
	l := fake(t, d, "a", 0)
	for range 10 {
		l.append(t)
	}
	l.mu.Lock()
	l.start = 5
	l.mu.Unlock()
	must(t, d.ownCommit.Flush(t.Context()))
	must(t, d.Checkpoint())
	must(t, d.Delete(TopicPartition{"a", 0}))
	mustCreate(t, d, spec("a", 0))
	d.Abandon()
	d = mustOpen(t, fakeOptions(disk))
	if o := fake(t, d, "a", 0).opts; o.RecoveryPoint != 0 || o.LogStart != -1 {
		t.Errorf("the new partition starts with recovery point %d, log start %d", o.RecoveryPoint, o.LogStart)
	}
	must(t, d.Close())
}

func TestDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := crashfs.New()
		o := fakeOptions(disk)
		d := mustOpen(t, o)
		mustCreate(t, d, spec("a", 0), spec("a", 1), spec("b", 0))
		a, b := fake(t, d, "a", 0), fake(t, d, "b", 0)
		b.renameErr = syscall.EACCES
		err := d.Delete(TopicPartition{"a", 0}, TopicPartition{"b", 0}, TopicPartition{"none", 0})
		wantIs(t, err, syscall.EACCES)
		wantIs(t, err, ErrNotFound)
		if got := names(d); got != "a-1 b-0" || !a.abandoned || b.closed {
			t.Errorf("partitions are %q, a given up %v, b closed %v", got, a.abandoned, b.closed)
		}
		if _, err := disk.Stat(a.dir); err != nil {
			t.Errorf("the files went before their time: %v", err)
		}
		mustCreate(t, d, spec("a", 0)) // the name is free at once
		time.Sleep(DefaultFileDeleteDelay - time.Second)
		if _, err := disk.Stat(a.dir); err != nil {
			t.Errorf("the files went before their time: %v", err)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if _, err := disk.Stat(a.dir); err == nil {
			t.Error("the files are still there")
		}
		must(t, d.Delete(TopicPartition{"a", 1}))
		must(t, d.Close()) // with a removal waiting
	})
}

func TestFailedCreationLeavesNoDirectoryAfterAPowerCut(t *testing.T) {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	s := mustOpenSet(t, SetOptions{Options: Options{FS: fsys, BrokerID: 1}, Dirs: []string{"/logs"}})
	defer s.Abandon()
	syncsTopicID := func(op faultfs.Op) bool {
		if op.Kind != faultfs.Sync || filepath.Base(op.Name) != topicIDFile {
			return false
		}
		return disk.SyncDir("/logs") == nil // the syncs of a round run side by side
	}
	fsys.Add(faultfs.Rule{Match: syncsTopicID, Err: syscall.EIO})
	if _, err := s.Create(Spec{TopicPartition: TopicPartition{Topic: "t"}}); !errors.Is(err, syscall.EIO) {
		t.Fatalf("the creation returns %v, want the error of the sync", err)
	}
	left := disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
	if _, err := left.Stat("/logs/t-0"); err == nil {
		t.Error("the directory is back")
	}
}
