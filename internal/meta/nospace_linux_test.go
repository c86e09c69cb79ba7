package meta

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/internal/meta/boltfile"
)

func TestOnlyLackOfSpaceIsRetried(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	l := open(t, path)
	// A copy that is sealed against growth shows how this version of bbolt words a failed resize.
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
	wording, ok := strings.CutSuffix(strings.TrimPrefix(fmt.Sprint(err), ErrFailed.Error()+": "), syscall.EPERM.Error())
	if !ok {
		t.Fatalf("got %v, want a failed resize", err)
	}
	for errno, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		for _, err := range []error{errors.New(wording + errno.Error()), &fs.PathError{Op: "write", Path: path, Err: errno}} {
			if got := canRetry(boltfile.ResizeCause(err, l.path)); got != want {
				t.Errorf("%v: retried is %v, want %v", err, got, want)
			}
		}
		if canRetry(boltfile.ResizeCause(errno, l.path)) {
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
