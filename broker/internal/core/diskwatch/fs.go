package diskwatch

import (
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// FS is a file system that watches what is written to the log directories. Reads pass unwatched.
type FS struct {
	inner     vfs.FS
	timeout   time.Duration
	disks     []*disk
	roots     []root
	quorumLog *disk
	accounts  diskroom.Keeper // nil before SetAccounts

	report  atomic.Pointer[Report]
	pace    atomic.Pointer[Pace]
	peers   atomic.Pointer[[]Pace]
	changed atomic.Pointer[func(before, after Report)]
	asked   atomic.Bool // see Probe
	awake   atomic.Bool // the watcher ticks, or is about to
	woken   chan struct{}
}

// root is one spelling of a log directory.
type root struct {
	path string
	disk *disk
}

// New wraps inner. timeout is gregor.disk.stall.timeout.ms; with 0, nothing is watched.
func New(inner vfs.FS, dirs []string, timeout time.Duration) *FS {
	f := &FS{inner: inner, timeout: timeout, woken: make(chan struct{}, 1)}
	f.report.Store(new(Report))
	f.pace.Store(new(Pace))
	f.peers.Store(new([]Pace))
	f.quorumLog = &disk{fs: f, probedAgo: probeTicks}
	for _, dir := range dirs {
		d := &disk{fs: f, path: filepath.Clean(dir), probedAgo: probeTicks}
		f.disks, f.roots = append(f.disks, d), append(f.roots, root{d.path, d})
		if absolute, err := filepath.Abs(dir); err == nil && absolute != d.path {
			f.roots = append(f.roots, root{absolute, d})
		}
	}
	return f
}

// diskOf returns nil for a name outside the log directories.
func (f *FS) diskOf(name string) *disk {
	for _, r := range f.roots {
		rest, found := strings.CutPrefix(name, r.path)
		if found && (rest == "" || rest[0] == filepath.Separator) || r.path == "." && filepath.IsLocal(name) {
			return r.disk
		}
	}
	return nil
}

const (
	short, long       = false, true
	buffered, durable = false, true
)

func (f *FS) watch(name string, isLong bool, call func(string) error) error {
	d := f.diskOf(name)
	if err := d.fenced(); err != nil {
		return err
	}
	op := d.begin(isLong)
	return op.end(call(name))
}

func (f *FS) open(name string, durable bool, call func(string) (vfs.File, error)) (vfs.File, error) {
	d := f.diskOf(name)
	if err := d.fenced(); err != nil {
		return nil, err
	}
	op := d.begin(short)
	opened, err := call(name)
	if err = op.end(err); err != nil || op.disk == nil {
		return opened, err
	}
	return watchFile(opened, d, durable), nil
}

// Create implements vfs.FS.
func (f *FS) Create(name string) (vfs.File, error) { return f.open(name, buffered, f.inner.Create) }

// Open implements vfs.FS.
func (f *FS) Open(name string) (vfs.File, error) { return f.open(name, buffered, f.inner.Open) }

// OpenRead implements vfs.FS.
func (f *FS) OpenRead(name string) (vfs.File, error) { return unlessFenced(f, name, f.inner.OpenRead) }

// ReadFile lets vfs.ReadFile reach the fast path of the inner file system.
func (f *FS) ReadFile(name string, limit int64) ([]byte, error) {
	return unlessFenced(f, name, func(name string) ([]byte, error) { return vfs.ReadFile(f.inner, name, limit) })
}

// Remove implements vfs.FS.
func (f *FS) Remove(name string) error { return f.watch(name, long, f.inner.Remove) }

// RemoveAll implements vfs.FS.
func (f *FS) RemoveAll(name string) error { return f.watch(name, long, f.inner.RemoveAll) }

// Rename implements vfs.FS.
func (f *FS) Rename(oldName, newName string) error {
	return f.watch(newName, short, func(newName string) error { return f.inner.Rename(oldName, newName) })
}

// MkdirAll implements vfs.FS.
func (f *FS) MkdirAll(name string) error { return f.watch(name, short, f.inner.MkdirAll) }

// List implements vfs.FS.
func (f *FS) List(dir string) ([]fs.DirEntry, error) { return unlessFenced(f, dir, f.inner.List) }

// Stat implements vfs.FS.
func (f *FS) Stat(name string) (fs.FileInfo, error) { return unlessFenced(f, name, f.inner.Stat) }

// SyncDir implements vfs.FS.
func (f *FS) SyncDir(dir string) error { return f.watch(dir, short, f.inner.SyncDir) }

// SyncAll implements vfs.FS.
func (f *FS) SyncAll(dir string) error { return f.watch(dir, long, f.inner.SyncAll) }

// Lock implements vfs.FS.
func (f *FS) Lock(name string) (io.Closer, error) { return f.inner.Lock(name) }

// Usage implements vfs.FS.
func (f *FS) Usage(dir string) (vfs.Usage, error) {
	d := f.diskOf(dir)
	op := d.begin(long) // producers wait for it, and it hangs with a network file system
	defer op.end(nil)
	usage, err := unlessFenced(f, dir, f.inner.Usage)
	if err != nil {
		return usage, err
	}
	return d.limit(usage), nil
}

// SetAccounts passes the accounts of disk space on to all who use f. It must be called before the logs are opened.
func (f *FS) SetAccounts(accounts diskroom.Keeper) { f.accounts = accounts }

// AccountOf implements diskroom.Keeper.
func (f *FS) AccountOf(path string) diskroom.Account { return diskroom.Of(f.accounts, path) }

// OpenSync implements vfs.SyncOpener.
func (f *FS) OpenSync(name string) (vfs.File, error) {
	if o, ok := f.inner.(vfs.SyncOpener); ok {
		return f.open(name, durable, o.OpenSync)
	}
	return nil, vfs.ErrUnsupported
}

// Device implements vfs.DeviceTeller.
func (f *FS) Device(dir string) (uint64, error) {
	if d, ok := f.inner.(vfs.DeviceTeller); ok {
		return d.Device(dir)
	}
	return 0, vfs.ErrUnsupported
}

// SetModTime implements vfs.ModTimeSetter.
func (f *FS) SetModTime(name string, at time.Time) error {
	s, ok := f.inner.(vfs.ModTimeSetter)
	if !ok {
		return nil
	}
	return f.watch(name, short, func(name string) error { return s.SetModTime(name, at) })
}
