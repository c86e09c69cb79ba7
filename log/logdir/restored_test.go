package logdir

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path"
	"syscall"
	"testing"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// copyUnsynced copies a directory to another disk as cp or tar does: without a sync.
func copyUnsynced(t *testing.T, from, to vfs.FS, dir string) {
	t.Helper()
	must(t, to.MkdirAll(dir))
	entries, err := from.List(dir)
	must(t, err)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			copyUnsynced(t, from, to, name)
			continue
		}
		f, err := to.Create(name)
		must(t, err)
		_, err = f.WriteAt([]byte(readFile(t, from, name)), 0)
		must(t, errors.Join(err, f.Close()))
	}
}

func onDisk(fsys vfs.FS) Options {
	o := realOptions(testDir)
	o.FS = fsys
	return o
}

// restoredDisk returns a disk with a fresh copy of a directory that has one partition with records, and their end.
func restoredDisk(t *testing.T) (disk *crashfs.FS, end int64) {
	t.Helper()
	backup := crashfs.New()
	d := mustOpen(t, onDisk(backup))
	mustCreate(t, d, spec("a", 0))
	end = appendOne(t, d.Partitions()[0].Log()).LastOffset + 1
	must(t, d.Close())
	disk = crashfs.New()
	copyUnsynced(t, backup, disk, testDir)
	return disk, end
}

func TestRestoredDirectorySurvivesAPowerCut(t *testing.T) {
	disk, end := restoredDisk(t)
	d := mustOpen(t, onDisk(disk))
	after := disk.CrashClone(rand.New(rand.NewPCG(1, 2)), crashfs.LoseAll())
	must(t, d.Close())
	if _, err := after.Stat(testDir + "/" + metaFile); errors.Is(err, fs.ErrNotExist) {
		t.Fatal("the directory is lost")
	}
	d = mustOpen(t, onDisk(after))
	if all := d.Partitions(); len(all) != 1 || all[0].Log().EndOffset() != end {
		t.Errorf("the partition with %d records is lost", end)
	}
	must(t, d.Close())
}

// The error may belong to any file on the file system, and the logs find their own by their own syncs.
func TestStartGoesOnIfTheFileSystemCannotBeSynced(t *testing.T) {
	disk, end := restoredDisk(t)
	fsys := faultfs.New(disk)
	fsys.Add(faultfs.Rule{Kind: faultfs.SyncAll, Times: 1, Err: syscall.ENOSPC})
	d := mustOpen(t, onDisk(fsys))
	if p := d.Partitions()[0]; p.Err() != nil || p.Log().EndOffset() != end {
		t.Errorf("the partition is not served: %v", p.Err())
	}
	must(t, d.Close())
}
