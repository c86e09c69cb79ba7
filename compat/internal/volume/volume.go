package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Tmpfs returns the directory of a file system in memory. It skips a test that may not mount one.
func Tmpfs(tb testing.TB, options string) string {
	tb.Helper()
	return mountInMemory(tb, "tmpfs", options)
}

// Ramfs is like Tmpfs, for a file system that has no direct I/O and reports no size.
func Ramfs(tb testing.TB) string {
	tb.Helper()
	return mountInMemory(tb, "ramfs", "")
}

func mountInMemory(tb testing.TB, kind, options string) string {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "fs")
	if err := os.Mkdir(dir, 0o755); err != nil {
		tb.Fatal(err)
	}
	if err := unix.Mount(kind, dir, kind, 0, options); err != nil {
		tb.Skipf("cannot mount a %s with options %q (needs root): %v", kind, options, err)
	}
	tb.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			tb.Errorf("umount %s: %v", dir, err)
		}
	})
	return dir
}

// Fill takes all free space of a test's file system but some KiB, and returns the file that holds it.
func Fill(tb testing.TB, dir string, leaveKiB int) string {
	tb.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		tb.Fatal(err)
	}
	size := int64(st.Bavail)*st.Frsize - int64(leaveKiB)<<10
	if size <= 0 {
		tb.Fatalf("%s has no %d KiB left", dir, leaveKiB)
	}
	f, err := os.Create(filepath.Join(dir, "ballast"))
	if err != nil {
		tb.Fatal(err)
	}
	defer f.Close()
	// Somebody who writes meanwhile may take the last blocks first.
	if err := unix.Fallocate(int(f.Fd()), 0, 0, size); err != nil && !errors.Is(err, unix.ENOSPC) {
		tb.Fatalf("allocate %d bytes in %s: %v", size, f.Name(), err)
	}
	return f.Name()
}

// Exhaust takes the last block of a test's file system, as a program does that writes until it fails. Fill leaves what
// the file system holds back from large allocations.
func Exhaust(tb testing.TB, dir string) {
	tb.Helper()
	f, err := os.CreateTemp(dir, "ballast")
	if err != nil {
		requireNoSpace(tb, err)
		return
	}
	defer f.Close()
	var end int64
	for _, step := range []int64{16 << 20, 1 << 20, 64 << 10, 4 << 10} {
		for err = nil; err == nil; {
			if err = unix.Fallocate(int(f.Fd()), 0, end, step); err == nil {
				end += step
			}
		}
		requireNoSpace(tb, err)
	}
}

func requireNoSpace(tb testing.TB, err error) {
	tb.Helper()
	if !errors.Is(err, unix.ENOSPC) {
		tb.Fatalf("filling the disk: %v", err)
	}
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w: %s", name, args, err, out)
	}
	return nil
}
