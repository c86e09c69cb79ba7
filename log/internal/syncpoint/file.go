package syncpoint

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"gregor/log/vfs"
)

// FileName is the name of the file in its log directory.
const FileName = "gregor-sync-points"

const maxFileSize = slotSize << 22

// flushDelay is how long a change waits for a sync of the file.
const flushDelay = time.Second

// File holds the sync points of one log directory. All methods may be called concurrently.
type File struct {
	fsys   vfs.FS
	path   string
	logger *slog.Logger

	syncing chan struct{} // a lock whose waiters are served in order

	mu    sync.Mutex
	file  vfs.File // nil unless it is open
	slots map[key]slot
	free  []int64 // positions
	size  int64
	buf   [slotSize]byte
	// Changes are numbered. due is the last one for which Sync waits, such as a promise that was taken back.
	written, due, synced uint64
	flushTimer           *time.Timer // nil unless a change waits for it
	created              bool        // the file's directory entry may not be durable
	// failure is why the file may have such a promise even after a sync. It must then be removed.
	failure error
}

type slot struct {
	position int64
	value    value
}

// Read returns the sync points of a directory, and changes nothing. Open must be called before any is changed.
func Read(fsys vfs.FS, dir string) *File {
	f := &File{fsys: fsys, path: filepath.Join(dir, FileName), slots: map[key]slot{}, syncing: make(chan struct{}, 1)}
	b, err := vfs.ReadFile(fsys, f.path, maxFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return f
	}
	f.failure = err
	if len(b) > 0 {
		f.written, f.due = 1, 1 // a killed process may have left its last change in the page cache
	}
	for ; len(b) >= slotSize; b = b[slotSize:] {
		k, v, ok := decodeSlot(b)
		if _, twice := f.slots[k]; ok && twice {
			f.failure = errors.New("a partition has two slots")
		}
		if ok {
			f.slots[k] = slot{f.size, v}
		} else {
			f.free = append(f.free, f.size)
		}
		f.size += slotSize
	}
	return f
}

// Discard takes everything back, because another broker may have changed the logs. It comes before Open.
func (f *File) Discard() {
	clear(f.slots)
	f.free, f.size = nil, 0
}

// Open opens or creates the file. If that fails, no points are recorded.
func (f *File) Open(logger *slog.Logger) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.logger = logger
	file, err := f.fsys.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = f.fsys.Create(f.path)
		f.created = true
	}
	if err != nil {
		f.failure = err
		return
	}
	f.file = file
	if f.due > f.synced && f.size == 0 {
		f.failure = file.Truncate(0)
	}
}

// Close may be called again.
func (f *File) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.flushTimer != nil {
		f.flushTimer.Stop()
		f.flushTimer = nil
	}
	if f.file != nil {
		_ = f.file.Close() // what has to be durable was synced
		f.file = nil
	}
}

// Point returns the sync point of the partition with the given directory name.
func (f *File) Point(name string) Point { return decodePoint(f.get(keyOf(name))) }

// CommitLog returns the state of the commit log.
func (f *File) CommitLog() CommitLog { return decodeCommitLog(f.get(keyOf(commitLogName))) }

func (f *File) get(k key) value {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.slots[k].value
}

// Advance records a sync that has succeeded.
func (f *File) Advance(name string, to Point) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.put(keyOf(name), to.encode()) // the earlier point is still true
}

// AdvanceCommitLog records that the frames below next are durable, if the commit log is still in use.
func (f *File) AdvanceCommitLog(next uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := keyOf(commitLogName)
	if c := decodeCommitLog(f.slots[k].value); c.InUse && c.Next < next {
		_ = f.put(k, CommitLog{InUse: true, Next: next}.encode()) // the earlier number is still true
	}
}

// SetCommitLog records the state of the commit log durably.
func (f *File) SetCommitLog(c CommitLog) error {
	f.mu.Lock()
	f.needSync(f.put(keyOf(commitLogName), c.encode()))
	f.mu.Unlock()
	return f.Sync()
}

// Retract takes the point of a partition back. Sync must succeed before its records change.
func (f *File) Retract(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.erase(keyOf(name))
}

// RetractOthers takes back the points of all partitions but the named ones.
func (f *File) RetractOthers(names []string) {
	kept := make(map[key]bool, len(names)+1)
	kept[keyOf(commitLogName)] = true
	for _, name := range names {
		kept[keyOf(name)] = true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for k := range f.slots {
		if !kept[k] {
			f.erase(k)
		}
	}
}

// Sync returns when no start can find a point that was taken back. A file that cannot be written is removed.
func (f *File) Sync() error {
	f.mu.Lock()
	due := f.due
	idle := due <= f.synced && f.failure == nil && f.file != nil
	f.mu.Unlock()
	if idle {
		return nil
	}
	return f.syncUpTo(due, false)
}

// Flush makes the points so far durable. Concurrent calls share a sync. A failure only means less evidence.
func (f *File) Flush() {
	f.mu.Lock()
	written, open := f.written, f.file != nil
	f.mu.Unlock()
	if open {
		_ = f.syncUpTo(written, true) // the next Sync returns it
	}
}

func (f *File) flushOnTimer() {
	f.mu.Lock()
	f.flushTimer = nil
	f.mu.Unlock()
	f.Flush()
}

// syncUpTo makes the changes up to the given one durable, and with withEntry the name of the file too.
func (f *File) syncUpTo(change uint64, withEntry bool) error {
	f.syncing <- struct{}{}
	defer func() { <-f.syncing }()
	f.mu.Lock()
	file, written, synced, failure, created := f.file, f.written, f.synced, f.failure, f.created
	f.mu.Unlock()
	if failure == nil && file != nil {
		if change > synced {
			failure, synced = file.Sync(), written
		}
		if withEntry && created {
			created = f.fsys.SyncDir(filepath.Dir(f.path)) != nil
		}
	}
	f.mu.Lock()
	closedMeanwhile := f.file != file
	if failure == nil {
		f.synced, f.created = synced, created
	}
	f.mu.Unlock()
	if failure == nil || closedMeanwhile {
		return failure
	}
	return f.giveUp(failure)
}

// giveUp removes a file that cannot be written.
func (f *File) giveUp(failure error) error {
	f.Close()
	err := f.remove()
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.slots)
	if err != nil {
		f.failure = failure
		return fmt.Errorf("removing %s, which cannot be written: %w", f.path, err)
	}
	f.failure = nil
	f.logger.Warn("sync points are not recorded until the next start, so recent damage may be taken for a torn write; "+
		"check the disk and the file's owner", "file", f.path, "error", failure)
	return nil
}

func (f *File) remove() error {
	if err := f.fsys.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return f.fsys.SyncDir(filepath.Dir(f.path))
}

// The following methods need f.mu.

func (f *File) put(k key, v value) error {
	s, found := f.slots[k]
	if f.file == nil || found && s.value == v {
		return nil
	}
	if !found {
		s.position = f.allocate()
	}
	f.slots[k] = slot{s.position, v}
	encodeSlot(f.buf[:], k, v)
	return f.write(s.position)
}

func (f *File) allocate() (position int64) {
	if last := len(f.free) - 1; last >= 0 {
		position, f.free = f.free[last], f.free[:last]
		return position
	}
	f.size += slotSize
	return f.size - slotSize
}

func (f *File) erase(k key) {
	s, found := f.slots[k]
	delete(f.slots, k)
	if found && f.file != nil {
		f.free = append(f.free, s.position)
		clear(f.buf[:])
		f.needSync(f.write(s.position))
	}
}

func (f *File) write(position int64) error {
	f.written++
	if f.flushTimer == nil {
		f.flushTimer = time.AfterFunc(flushDelay, f.flushOnTimer)
	}
	if n, err := f.file.WriteAt(f.buf[:], position); n < slotSize {
		return cmp.Or(err, io.ErrShortWrite)
	}
	return nil
}

func (f *File) needSync(writeErr error) {
	f.due = f.written
	f.failure = cmp.Or(f.failure, writeErr)
}
