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
	dir := filepath.Join(tb.TempDir(), "fs")
	if err := os.Mkdir(dir, 0o755); err != nil {
		tb.Fatal(err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, options); err != nil {
		tb.Skipf("cannot mount a tmpfs with %s (needs root): %v", options, err)
	}
	tb.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			tb.Errorf("umount %s: %v", dir, err)
		}
	})
	return dir
}

// Ext4 returns the directory of a new Disk. It skips a test that may not mount one.
func Ext4(tb testing.TB, mib int) string {
	tb.Helper()
	d, err := NewDisk(tb, mib)
	if err != nil {
		tb.Skip(err)
	}
	return d.Dir
}

// Disk is an ext4 in a file. Unlike tmpfs it allocates late, has a journal, and can lose what was not synced.
type Disk struct {
	Dir string

	image string
}

// NewDisk formats and mounts a disk. The error says why this machine or user cannot.
func NewDisk(tb testing.TB, mib int) (*Disk, error) {
	tb.Helper()
	base := tb.TempDir()
	d := &Disk{Dir: filepath.Join(base, "fs"), image: filepath.Join(base, "image")}
	err := errors.Join(os.Mkdir(d.Dir, 0o755), os.WriteFile(d.image, nil, 0o600), os.Truncate(d.image, int64(mib)<<20))
	if err != nil {
		tb.Fatal(err)
	}
	if err = run("mkfs.ext4", "-q", "-F", "-m", "0", d.image); err == nil {
		err = d.mount()
	}
	if err != nil {
		return nil, fmt.Errorf("an ext4 in a file needs root, loop devices and e2fsprogs: %w", err)
	}
	tb.Cleanup(func() {
		if err := run("umount", "--lazy", d.Dir); err != nil {
			tb.Error(err)
		}
	})
	return d, nil
}

func (d *Disk) mount() error { return run("mount", "-o", "loop", d.image, d.Dir) }

// Fail stops the file system without writing its journal or its cached data, as xfstests do to imitate a power cut.
// Writes and syncs fail from then on, until Remount.
func (d *Disk) Fail(tb testing.TB) {
	tb.Helper()
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
	)
	dir, err := os.Open(d.Dir)
	if err != nil {
		tb.Fatal(err)
	}
	defer dir.Close()
	// Were the disk not mounted, the call would stop the file system that the test itself runs on.
	var inner, outer unix.Stat_t
	if err := errors.Join(unix.Fstat(int(dir.Fd()), &inner), unix.Stat(filepath.Dir(d.Dir), &outer)); err != nil {
		tb.Fatal(err)
	}
	if inner.Dev == outer.Dev {
		tb.Fatalf("%s is not mounted", d.Dir)
	}
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush); err != nil {
		tb.Fatalf("shut down %s: %v", d.Dir, err)
	}
}

// Remount drops the page cache of a failed disk and replays its journal, as a reboot does. No file may be open.
func (d *Disk) Remount(tb testing.TB) {
	tb.Helper()
	err := run("umount", d.Dir)
	if err == nil {
		err = d.mount()
	}
	if err != nil {
		tb.Fatal(err)
	}
}

// Fill takes all free space of a test's file system but some KiB, and returns the file that holds it.
func Fill(tb testing.TB, dir string, leaveKiB int) string {
	tb.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		tb.Fatal(err)
	}
	size := int64(st.Bavail)*st.Bsize - int64(leaveKiB)<<10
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

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w: %s", name, args, err, out)
	}
	return nil
}
