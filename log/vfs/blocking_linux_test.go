package vfs

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSyncCallsReportErrors(t *testing.T) {
	for name, err := range map[string]error{
		"fdatasync":       fdatasync(-1),
		"fsync":           fsync(-1),
		"sync_file_range": awaitFileRange(-1, 0, 0, unix.SYNC_FILE_RANGE_WAIT_AFTER),
	} {
		if err != unix.EBADF {
			t.Errorf("%s without a file: %v, want EBADF", name, err)
		}
	}
}

// A file lock stands in for a hung disk.
func TestBlockedCallsDoNotStopTheProcess(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	open := func() *os.File {
		f, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	holder := open()
	if err := unix.Flock(int(holder.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	results := make(chan error, 2*runtime.GOMAXPROCS(0))
	began := make(chan struct{})
	for range cap(results) {
		f := open()
		go func() {
			began <- struct{}{}
			results <- control(f, func(fd int) error {
				return asError(blockingCall(unix.SYS_FLOCK, uintptr(fd), unix.LOCK_SH, 0, 0))
			})
		}()
		<-began
	}
	runtime.GC()
	holder.Close()
	for range cap(results) {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}
