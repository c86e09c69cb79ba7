package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/windows"
)

// Wine renames a directory with open files, so the contract alone would pass there without this.
func TestRenameClosesOnlyTheHandlesInTheDirectory(t *testing.T) {
	fsys, root := OS(), t.TempDir()
	handles := map[string]*os.File{}
	for _, dir := range []string{"t-1", `t-1\sub`, "t-10"} {
		if err := fsys.MkdirAll(filepath.Join(root, dir)); err != nil {
			t.Fatal(err)
		}
		f, err := fsys.Create(filepath.Join(root, dir, "a"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		handles[dir] = f.(*windowsFile).handle
	}
	if err := fsys.Rename(root+"/T-1", root+"/deleted"); err != nil {
		t.Fatal(err)
	}
	for dir, handle := range handles {
		if _, err := handle.WriteString("x"); errors.Is(err, os.ErrClosed) != (dir != "t-10") {
			t.Errorf("a write to the first handle in %s returns %v", dir, err)
		}
	}
}

func TestFullDiskIsENOSPC(t *testing.T) {
	err := pathError("write", "a", &os.PathError{Err: windows.ERROR_DISK_FULL})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the error is %v", err)
	}
}
