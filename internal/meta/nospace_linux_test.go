package meta

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyLackOfSpaceIsRetried(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	l := open(t, path)
	// A copy that is sealed against growth shows how this version of bbolt reports a file that cannot grow.
	fd, err := unix.MemfdCreate("sealed", unix.MFD_ALLOW_SEALING)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	content, errRead := os.ReadFile(path)
	_, errWrite := unix.Write(fd, content)
	_, errSeal := unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_GROW)
	if err := errors.Join(errRead, errWrite, errSeal); err != nil {
		t.Fatal(err)
	}
	restore := swap(t, path, fmt.Sprint("/proc/self/fd/", fd))
	half := make([]byte, reserved/2)
	err = l.Multi(t.Context(), CreateOp("/a", half, Persistent), CreateOp("/b", half, Persistent))
	restore()
	cause, ok := errors.AsType[*fs.PathError](err)
	if !ok || cause.Err != syscall.EPERM {
		t.Fatalf("got %v, want a failure to grow", err)
	}
	for errno, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		if got := canRetry(&fs.PathError{Op: cause.Op, Path: path, Err: errno}); got != want {
			t.Errorf("%v: retried is %v, want %v", errno, got, want)
		}
		if canRetry(errno) {
			t.Errorf("an fdatasync that failed with %v is retried", errno)
		}
	}
}

func TestInterruptedCreation(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	if err := os.WriteFile(path+".tmp", make([]byte, 8192), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, open(t, path), CreateOp("/a", nil, Persistent))
	if _, err := os.Stat(path + ".tmp"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the temporary file is left: %v", err)
	}
}
