package store

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestDirectoryFromAnImageStaysPrivateAndIsFoundWhileItMoves(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, DirName), filepath.Join(dir, asidePrefix+"1")
	if err := os.MkdirAll(filepath.Join(from, snapshotsDir), 0o700); err != nil {
		t.Fatal(err)
	}
	fsys := faultfs.New(privateFS{vfs.OS()})
	fsys.Add(faultfs.Rule{Kind: faultfs.Rename, Times: 1, Err: syscall.EXDEV})
	fsys.Observe(func(op faultfs.Op) {
		if found, err := Find(dir); op.Kind == faultfs.Rename && found != dir {
			t.Errorf("a crash before %v would hide the quorum directory (%v)", op, err)
		}
	})
	if err := atomicfile.RenameDir(fsys, from, to); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(to); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("got %v, %v", info, err)
	}
}
