package temporary

import (
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log/vfs"
)

// SkipSyncs returns inner without the syncs in the directory. Other places, such as an archive, stay durable.
func (d *Dir) SkipSyncs(inner vfs.FS) vfs.FS {
	if d == nil {
		return inner
	}
	return &unsyncedFS{inner, d.path}
}

// unsyncedFS is no vfs.SyncOpener on purpose.
type unsyncedFS struct {
	vfs.FS
	root string
}

func (u *unsyncedFS) holds(name string) bool {
	rest, found := strings.CutPrefix(name, u.root)
	return found && (rest == "" || rest[0] == filepath.Separator)
}

func (u *unsyncedFS) Create(name string) (vfs.File, error) { return u.open(name, u.FS.Create) }

func (u *unsyncedFS) Open(name string) (vfs.File, error) { return u.open(name, u.FS.Open) }

func (u *unsyncedFS) OpenRead(name string) (vfs.File, error) { return u.open(name, u.FS.OpenRead) }

func (u *unsyncedFS) open(name string, call func(string) (vfs.File, error)) (vfs.File, error) {
	file, err := call(name)
	if err != nil || !u.holds(name) {
		return file, err
	}
	if descriptor, ok := file.(vfs.Descriptor); ok {
		return descriptorFile{unsyncedFile{file}, descriptor}, nil
	}
	return unsyncedFile{file}, nil
}

func (u *unsyncedFS) SyncDir(dir string) error {
	if u.holds(dir) {
		return nil
	}
	return u.FS.SyncDir(dir)
}

func (u *unsyncedFS) SyncAll(dir string) error {
	if u.holds(dir) {
		return nil
	}
	return u.FS.SyncAll(dir)
}

func (u *unsyncedFS) Device(dir string) (uint64, error) {
	if teller, ok := u.FS.(vfs.DeviceTeller); ok {
		return teller.Device(dir)
	}
	return 0, vfs.ErrUnsupported
}

func (u *unsyncedFS) SetModTime(name string, at time.Time) error {
	if setter, ok := u.FS.(vfs.ModTimeSetter); ok {
		return setter.SetModTime(name, at)
	}
	return nil
}

// unsyncedFile also hides vfs.Writeback, which only prepares a sync.
type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error { return nil }

func (f unsyncedFile) Stat() (fs.FileInfo, error) { return osfile.Stat(f.File) }

// descriptorFile is an unsyncedFile that sendfile can read from.
type descriptorFile struct {
	unsyncedFile
	vfs.Descriptor
}
