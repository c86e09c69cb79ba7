package vfs

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSyncfsOnlyWhereErrorsAreReported(t *testing.T) {
	for magic, want := range map[int64]bool{
		unix.EXT4_SUPER_MAGIC: true, unix.F2FS_SUPER_MAGIC: false, unix.OVERLAYFS_SUPER_MAGIC: false,
	} {
		if got := typeReportsSyncfs(magic); got != want {
			t.Errorf("file system %#x: got %v, want %v", magic, got, want)
		}
	}
}

func TestBlockSize(t *testing.T) {
	virtiofs, withoutFrsize := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096}, unix.Statfs_t{Bsize: 1024}
	if got := blockSize(&virtiofs); got != 4096 {
		t.Errorf("virtiofs: got %d, want 4096", got)
	}
	if got := blockSize(&withoutFrsize); got != 1024 {
		t.Errorf("without a fragment size: got %d, want 1024", got)
	}
}

func TestSyncAllFailsForGoodIfTheFlushFails(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	pipe, other, err := os.Pipe() // fdatasync rejects a pipe
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	defer other.Close()
	root := &syncRoot{dir: dir}
	for _, root.cache.file = range []*os.File{pipe, dir} {
		if err := root.sync(); !errors.Is(err, unix.EINVAL) {
			t.Errorf("got %v, want the error of the first flush", err)
		}
	}
}
