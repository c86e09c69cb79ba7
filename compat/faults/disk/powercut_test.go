package disk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
	"gregor/log/vfs"
)

// TestSyncAllSurvivesPowerCut overwrites synced zeros, which gives the journal no reason to flush the disk's cache. It
// calls SyncAll directly, because the broker uses syncfs only when it starts and stops.
func TestSyncAllSurvivesPowerCut(t *testing.T) {
	for name, format := range map[string]volume.Format{"xfs": volume.FormatXFS, "ext4": volume.FormatExt4} {
		t.Run(name, func(t *testing.T) {
			disk := volume.New(t, format, 320)
			if got := overwriteAndCut(t, disk, writeWithoutFlush); got != "" {
				t.Fatalf("%q survived without a flush, so the disk has no volatile cache", got)
			}
			syncAll := func(t *testing.T, dir string, _ vfs.File) error {
				err := vfs.OS().SyncAll(dir)
				if errors.Is(err, vfs.ErrUnsupported) {
					t.Skip("this kernel's syncfs is not used:", err)
				}
				return err
			}
			if got := overwriteAndCut(t, disk, syncAll); got != "record" {
				t.Errorf("after SyncAll and a power cut, the file holds %q", got)
			}
		})
	}
}

func writeWithoutFlush(_ *testing.T, _ string, f vfs.File) error {
	return f.(vfs.Writeback).AwaitWriteback(0, 0)
}

// overwriteAndCut writes "record" over synced zeros, calls sync, cuts the power and returns what is left.
func overwriteAndCut(t *testing.T, disk *volume.Disk, sync func(*testing.T, string, vfs.File) error) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fsys := vfs.OS()
	dir, err := os.MkdirTemp(disk.Dir, "")
	must(err)
	path := filepath.Join(dir, "segment")
	f, err := fsys.Create(path)
	must(err)
	_, err = f.WriteAt(make([]byte, 4096), 0)
	must(errors.Join(err, f.Sync(), fsys.SyncDir(dir), fsys.SyncDir(disk.Dir)))
	_, err = f.WriteAt([]byte("record"), 0)
	must(err)
	// This commits the file's new modification time too, so that the journal has nothing left to flush.
	must(errors.Join(fsys.MkdirAll(filepath.Join(dir, "other")), fsys.SyncDir(dir)))
	must(errors.Join(sync(t, dir, f), f.Close()))
	disk.Fail(t)
	awaitClosed(t, disk.Dir)
	disk.Remount(t)
	content, err := os.ReadFile(path)
	must(err)
	return string(bytes.TrimRight(content, "\x00"))
}

// awaitClosed waits until the garbage collector has closed the descriptors that a vfs.OS kept below dir.
func awaitClosed(t *testing.T, dir string) {
	t.Helper()
	isBelow := func(fd string) bool {
		target, _ := os.Readlink(fd) // it may have been closed
		return strings.HasPrefix(target, dir)
	}
	poll.True(t, "the files below "+dir+" to be closed", func() bool {
		runtime.GC()
		fds, _ := filepath.Glob("/proc/self/fd/*")
		return !slices.ContainsFunc(fds, isBelow)
	})
}
