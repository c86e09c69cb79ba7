package volume

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Format is a kind of file system, given as the command that makes it.
type Format string

// The formats of a Disk.
const (
	FormatExt4 Format = "mkfs.ext4 -q -F -m 0"
	FormatXFS  Format = "mkfs.xfs -q -f" // needs at least 300 MiB
	// FormatBtrfs needs at least 110 MiB.
	FormatBtrfs Format = "mkfs.btrfs -q -f"
)

// Disk is a file system in a file. Unlike tmpfs it allocates late, has a journal, and can lose what was not synced.
// Its device has a volatile write cache, so it also loses what was written and never flushed.
type Disk struct {
	Dir string

	image string
	cache *cache // nil if the loop device writes to the image directly
}

// Ext4 returns the directory of an ext4 whose power is never cut. It skips a test that may not mount one.
func Ext4(tb testing.TB, mib int) string {
	tb.Helper()
	return Mounted(tb, FormatExt4, mib)
}

// Mounted is Ext4 for any format.
func Mounted(tb testing.TB, format Format, mib int) string {
	tb.Helper()
	d, err := newDisk(tb, format, mib, false)
	if err != nil {
		tb.Skip(err)
	}
	return d.Dir
}

// New formats and mounts a disk. It skips a test that may not do so.
func New(tb testing.TB, format Format, mib int) *Disk {
	tb.Helper()
	d, err := newDisk(tb, format, mib, true)
	if err != nil {
		tb.Skip(err)
	}
	return d
}

// NewSlow is New for a disk whose flushes take long, and which stores some writes without waiting for one.
func NewSlow(tb testing.TB, format Format, mib int) *Disk {
	tb.Helper()
	d := New(tb, format, mib)
	d.cache.slow = true
	d.PowerCut(tb) // restarts the cache
	return d
}

// NewDisk formats and mounts an ext4. The error says why this machine or user cannot.
func NewDisk(tb testing.TB, mib int) (*Disk, error) {
	tb.Helper()
	return newDisk(tb, FormatExt4, mib, true)
}

func newDisk(tb testing.TB, format Format, mib int, cached bool) (*Disk, error) {
	tb.Helper()
	base := tb.TempDir()
	d := &Disk{Dir: filepath.Join(base, "fs"), image: filepath.Join(base, "image")}
	err := errors.Join(os.Mkdir(d.Dir, 0o755), os.WriteFile(d.image, nil, 0o600), os.Truncate(d.image, int64(mib)<<20))
	if err != nil {
		tb.Fatal(err)
	}
	mkfs := append(strings.Fields(string(format)), d.image)
	if err := run(mkfs[0], mkfs[1:]...); err != nil {
		return nil, fmt.Errorf("formatting a disk needs e2fsprogs, xfsprogs or btrfs-progs: %w", err)
	}
	if cached {
		d.cache = newCache(tb, d.image, filepath.Join(base, "device"))
	}
	if err := d.mount(); err != nil {
		return nil, fmt.Errorf("a file system in a file needs root, loop devices and, for power cuts, FUSE: %w", err)
	}
	tb.Cleanup(func() {
		// A file system that is still in use is detached instead, and fails once its cache is gone.
		if run("umount", d.Dir) != nil {
			if err := run("umount", "--lazy", d.Dir); err != nil {
				tb.Error(err)
			}
		}
	})
	return d, nil
}

func (d *Disk) mount() error {
	device := d.image
	if d.cache != nil {
		if err := d.cache.start(); err != nil {
			return err
		}
		device = d.cache.device()
	}
	return run("mount", "-o", "loop", device, d.Dir)
}

// PowerCut is Fail followed by Remount. No file may be open.
func (d *Disk) PowerCut(tb testing.TB) {
	tb.Helper()
	d.Fail(tb)
	d.Remount(tb)
}

// Fail cuts the power: the device loses its cache, and the file system stops without writing its journal or its data.
// Writes and syncs fail from then on, until Remount.
func (d *Disk) Fail(tb testing.TB) {
	tb.Helper()
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN
		noLogFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH and XFS_FSOP_GOING_FLAGS_NOLOGFLUSH
	)
	dir, err := os.Open(d.Dir)
	if err != nil {
		tb.Fatal(err)
	}
	defer dir.Close()
	d.requireMounted(tb)
	d.cache.stop() // first, because the shutdown may flush
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush); err != nil {
		tb.Fatalf("shut down %s: %v", d.Dir, err)
	}
}

// requireMounted protects the file system that the test itself runs on from being stopped or frozen.
func (d *Disk) requireMounted(tb testing.TB) {
	tb.Helper()
	var inner, outer unix.Stat_t
	if err := errors.Join(unix.Stat(d.Dir, &inner), unix.Stat(filepath.Dir(d.Dir), &outer)); err != nil {
		tb.Fatal(err)
	}
	if inner.Dev == outer.Dev {
		tb.Fatalf("%s is not mounted", d.Dir)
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
