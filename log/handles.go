package log

import (
	"errors"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// HandleCache keeps the segments and indexes of many logs open, because opening a file costs more than a read. It
// limits the idle handles and, after SetLimits, those that are open for writing. It never closes a file that is being
// read or has unsynced writes. The logs also share their scan buffers through it.
//
// HandleCache.mu is a leaf, and is not held while a file is opened or closed.
type HandleCache struct {
	fsys vfs.FS
	max  int

	blocks buffers // for lookups
	chunks buffers // for scans

	reclaiming sync.Mutex // held by closeIdle, before mu

	writers writers
	crowded atomic.Bool // readers use maxReading files or more; stored under mu

	mu         sync.Mutex
	idle       sharedFile // ring of files with open handles and no user, the most recently used first
	n          int        // files in the ring
	reading    int        // open files that no writer holds, including those in the ring
	maxReading int
}

// Sizes of the pooled buffers in bytes.
const (
	blockBytes = 4 << 10
	chunkBytes = 256 << 10
)

// NewHandleCache returns a cache of at most max idle handles.
func NewHandleCache(fsys vfs.FS, max int) *HandleCache {
	c := &HandleCache{fsys: fsys, max: max, blocks: buffers{size: blockBytes}, chunks: buffers{size: chunkBytes}}
	c.idle.prev, c.idle.next = &c.idle, &c.idle
	c.maxReading = math.MaxInt
	c.writers.init()
	return c
}

// SetLimits lets any number of logs share a fixed number of file descriptors. Call it before a log uses the cache.
//
// writing is a soft limit on the segments that are open for appends. An append that opens one more closes another, and
// waits for a sync if all have unsynced writes. reading is a soft limit on all other files, idle or not. It holds only
// if callers that keep many slices check [Log.ShortOfFiles].
func (c *HandleCache) SetLimits(writing, reading int) {
	c.writers.limit, c.maxReading = max(writing, 1), max(reading, 1)
}

// ShortOfFiles reports whether slices hold as many files open as the limits of the log's HandleCache allow. Fetch still
// works, but a caller that has slices should release or detach any further ones.
func (l *Log) ShortOfFiles() bool { return l.handles.crowded.Load() }

// Close closes the idle handles and stops caching. A handle that is in use is closed by its last user.
func (c *HandleCache) Close() {
	c.mu.Lock()
	c.max = 0
	victims := c.evict(nil)
	c.mu.Unlock()
	closeAll(victims)
}

// sharedFile is the reference-counted handle of a segment or index file. The zero value is a file that is not open.
type sharedFile struct {
	// users is the reference count. It rises from 0 only under HandleCache.mu, so that lock keeps an idle file idle.
	users atomic.Int64
	file  vfs.File // set before users rises from 0

	// Guarded by HandleCache.mu.
	gone       bool        // the segment was deleted, so the handle is closed rather than cached
	counted    bool        // in HandleCache.reading
	prev, next *sharedFile // in the ring; nil outside
}

// adopt makes an open file the handle of s, with one user. s must not be shared yet.
func (s *sharedFile) adopt(file vfs.File) {
	s.file = file
	s.users.Store(1)
}

// acquire returns the handle of s, opening it by name when needed. The caller releases it. It fails with fs.ErrNotExist
// after drop.
func (c *HandleCache) acquire(s *sharedFile, seg *segment, ext string) (vfs.File, error) {
	// The writer of a segment holds a reference, so reads of the active segment need no lock.
	for n := s.users.Load(); n > 0; n = s.users.Load() {
		if s.users.CompareAndSwap(n, n+1) {
			return s.file, nil
		}
	}
	if file, err := c.reuse(s); file != nil || err != nil {
		return file, err
	}
	file, err := seg.open(ext)
	if err != nil {
		c.mu.Lock()
		wanted := !s.gone && ext == logExt
		c.mu.Unlock()
		if wanted && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) {
			seg.reportUnreadable(err)
		}
		return nil, err
	}
	mine := file
	c.mu.Lock()
	switch {
	case s.gone:
		file, err = nil, fs.ErrNotExist
	case s.file != nil: // another goroutine was faster
		file = c.use(s)
	default:
		s.file, mine = file, nil
		s.users.Store(1)
		c.count(s, true)
	}
	victims := c.evict(nil)
	c.mu.Unlock()
	closeAll(victims)
	if mine != nil {
		_ = mine.Close() // not used
	}
	return file, err
}

// setWriter records whether a writer holds s, which must be open.
func (c *HandleCache) setWriter(s *sharedFile, held bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count(s, !held)
	c.noteCrowding()
}

// count includes s in c.reading or excludes it. c.mu must be held.
func (c *HandleCache) count(s *sharedFile, counted bool) {
	switch {
	case counted && !s.counted:
		c.reading++
	case !counted && s.counted:
		c.reading--
	}
	s.counted = counted
}

// noteCrowding publishes whether readers have reached maxReading. c.mu must be held.
func (c *HandleCache) noteCrowding() {
	if crowded := c.reading-c.n >= c.maxReading; crowded != c.crowded.Load() {
		c.crowded.Store(crowded)
	}
}

// reuse adds a user to s and returns its handle, or nil if it is not open.
func (c *HandleCache) reuse(s *sharedFile) (vfs.File, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.gone {
		return nil, fs.ErrNotExist
	}
	if s.file == nil {
		return nil, nil
	}
	return c.use(s), nil
}

// use adds a user to an open file. c.mu must be held.
func (c *HandleCache) use(s *sharedFile) vfs.File {
	s.users.Add(1)
	c.unlink(s)
	c.noteCrowding()
	return s.file
}

func (c *HandleCache) release(s *sharedFile) {
	users := s.users.Add(-1)
	if invariants.Enabled && users < 0 {
		invariants.Failf("a segment file is released more often than it was acquired")
	}
	if users > 0 {
		return
	}
	c.mu.Lock()
	// Another goroutine may have acquired or released s before the lock was taken.
	if s.users.Load() > 0 || s.file == nil || s.next != nil {
		c.mu.Unlock()
		return
	}
	c.count(s, true)
	c.link(s)
	var victims []vfs.File
	if s.gone {
		victims = append(victims, c.takeHandle(s))
	}
	victims = c.evict(victims)
	c.mu.Unlock()
	closeAll(victims)
}

// drop is called for a deleted or replaced file. Its last user closes the handle, and nobody can acquire it again.
func (c *HandleCache) drop(s *sharedFile) {
	c.mu.Lock()
	s.gone = true
	var victims []vfs.File
	if s.next != nil {
		victims = append(victims, c.takeHandle(s))
	}
	c.mu.Unlock()
	closeAll(victims)
}

// evict appends the least recently used handles beyond the limits to victims. c.mu must be held.
func (c *HandleCache) evict(victims []vfs.File) []vfs.File {
	for c.n > c.max || c.n > 0 && c.reading > c.maxReading {
		victims = append(victims, c.takeHandle(c.idle.prev))
	}
	c.noteCrowding()
	return victims
}

// takeHandle removes an idle file from the ring and returns its handle for closing. c.mu must be held.
func (c *HandleCache) takeHandle(s *sharedFile) vfs.File {
	c.unlink(s)
	c.count(s, false)
	file := s.file
	s.file = nil
	return file
}

func (c *HandleCache) link(s *sharedFile) {
	s.prev, s.next = &c.idle, c.idle.next
	s.prev.next, s.next.prev = s, s
	c.n++
}

func (c *HandleCache) unlink(s *sharedFile) {
	if s.next == nil {
		return
	}
	s.prev.next, s.next.prev = s.next, s.prev
	s.prev, s.next = nil, nil
	c.n--
}

// closeAll ignores errors, because the files are either synced or no longer wanted.
func closeAll(files []vfs.File) {
	for _, f := range files {
		_ = f.Close()
	}
}

// buffers is a pool of byte slices of one size.
type buffers struct {
	pool sync.Pool
	size int
}

// buffer lets the pool hold a pointer, so that put does not allocate.
type buffer struct{ b []byte }

func (p *buffers) get() *buffer {
	if b, ok := p.pool.Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, p.size)}
}

func (p *buffers) put(b *buffer) { p.pool.Put(b) }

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
		victims = append(victims, c.takeHandle(c.idle.prev))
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

// AccountOf implements diskroom.Keeper.
func (r *reclaimingFS) AccountOf(path string) diskroom.Account { return diskroom.Of(r.FS, path) }
