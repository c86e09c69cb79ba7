package log

import (
	"errors"
	"io/fs"
	"syscall"
	"time"

	"gregor/log/vfs"
)

// Reclaiming wraps fsys so that a call that finds the process out of file descriptors closes the cache's idle handles
// and tries again.
func (c *HandleCache) Reclaiming(fsys vfs.FS) vfs.FS {
	if r, ok := fsys.(*reclaimingFS); ok && r.cache == c {
		return r
	}
	return &reclaimingFS{fsys, c}
}

// closeIdle returns once the idle handles are closed, including those that a concurrent call has taken.
func (c *HandleCache) closeIdle() {
	c.reclaiming.Lock()
	defer c.reclaiming.Unlock()
	c.writers.evictOne()
	var victims []vfs.File
	c.mu.Lock()
	for c.n > 0 {
		victims = append(victims, c.shut(c.idle.prev))
	}
	c.mu.Unlock()
	closeAll(victims)
}

type reclaimingFS struct {
	vfs.FS
	cache *HandleCache
}

func (r *reclaimingFS) retry(call func(string) error, name string) error {
	if err := call(name); !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
		return err
	}
	r.cache.closeIdle()
	return call(name)
}

func retryValue[T any](r *reclaimingFS, call func(string) (T, error), name string) (value T, err error) {
	err = r.retry(func(name string) (err error) {
		value, err = call(name)
		return err
	}, name)
	return value, err
}

func (r *reclaimingFS) Create(name string) (vfs.File, error) { return retryValue(r, r.FS.Create, name) }

func (r *reclaimingFS) Open(name string) (vfs.File, error) { return retryValue(r, r.FS.Open, name) }

func (r *reclaimingFS) ReadFile(name string, limit int64) ([]byte, error) {
	return retryValue(r, func(name string) ([]byte, error) { return vfs.ReadFile(r.FS, name, limit) }, name)
}

func (r *reclaimingFS) OpenRead(name string) (vfs.File, error) {
	return retryValue(r, r.FS.OpenRead, name)
}

func (r *reclaimingFS) List(dir string) ([]fs.DirEntry, error) { return retryValue(r, r.FS.List, dir) }

func (r *reclaimingFS) SyncDir(dir string) error { return r.retry(r.FS.SyncDir, dir) }

func (r *reclaimingFS) RemoveAll(name string) error { return r.retry(r.FS.RemoveAll, name) }

// SetModTime implements vfs.ModTimeSetter. It does nothing where the wrapped file system has no modification times.
func (r *reclaimingFS) SetModTime(name string, at time.Time) error {
	if setter, ok := r.FS.(vfs.ModTimeSetter); ok {
		return setter.SetModTime(name, at)
	}
	return nil
}

// Device implements vfs.DeviceTeller.
func (r *reclaimingFS) Device(dir string) (uint64, error) {
	if teller, ok := r.FS.(vfs.DeviceTeller); ok {
		return teller.Device(dir)
	}
	return 0, vfs.ErrUnsupported
}
