package commitlog

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"sync"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskturn"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// Options say where a commit log is.
type Options struct {
	FS  vfs.FS
	Dir string
	// MaxBytes limits the file. If that leaves no room for frames, no append is taken.
	MaxBytes int64
	// Memory is the limit of the process in bytes, or 0. The file takes no more appends than can be replayed within it.
	Memory int64
	Logger *slog.Logger
	// SyncPoints are those of the directory.
	SyncPoints *syncpoint.File
	// Disk gives erasures their turns. It may be nil.
	Disk *diskturn.Disk
	// InUse is called when a partition gets records that its segment may lack, or an erasure is wanted. Locks are held.
	InUse func()
	// Wrote is called after each write of a frame.
	Wrote func(Write)
}

// Write describes the write of one frame.
type Write struct {
	Partitions int
	Bytes      int
	Took       time.Duration
	Err        error
}

// Stats are the counters since Open, and the present size.
type Stats struct {
	Writes, Bytes uint64
	// Bypassed counts the appends that were declined, or the frames of a partition that were not written.
	Bypassed   uint64
	Size, Used int64
}

// Log is the commit log of one directory. All methods may be called concurrently.
type Log struct {
	opts        Options
	maxChunks   int
	passEntries int

	wakeWriter chan struct{} // capacity 1
	wakeKeeper chan struct{} // capacity 1
	wakeEraser chan struct{} // capacity 1
	stop       chan struct{}
	running    sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond // a segment was synced, a log has gone, or a frame that somebody waits for is reported
	closed  bool
	stats   Stats
	missing *MissingFrames // what Open has found

	partitions map[string]*Partition
	// present are the partitions that may have entries which a replay would find, now or after the next write.
	present map[*Partition]struct{}

	disk diskModel
	// bypassing counts the bytes that wait for the syncs of their segments instead of a frame.
	bypassing int64

	space
	writes
	erasure
}

// Open continues the commit log that Read has found. Its partitions keep their entries until their logs have been
// attached and synced, or they are forgotten. Start must follow once the logs are open.
func Open(opts Options, found *Contents) *Log {
	l := &Log{
		opts: opts, maxChunks: int(min(opts.MaxBytes/chunkSize, maxChunks)),
		wakeWriter: make(chan struct{}, 1), wakeKeeper: make(chan struct{}, 1), stop: make(chan struct{}),
		wakeEraser: make(chan struct{}, 1), erasure: erasure{erasing: noChunk},
		partitions: map[string]*Partition{}, present: map[*Partition]struct{}{},
	}
	l.passEntries = int(min(max(cmp.Or(opts.Memory, math.MaxInt64)/memoryPerEntry, minPassEntries), maxPassEntries))
	l.changed.L = &l.mu
	l.header, l.next, l.head = found.header, found.next, noChunk
	for name, entries := range found.Entries {
		p, last := l.Partition(name), entries[len(entries)-1]
		p.inherited, p.first, p.newest, p.end = entries, entries[0].sequence, last.sequence, last.End
		l.present[p] = struct{}{}
	}
	if found.Path != "" {
		l.resume(found)
	} else {
		l.next = max(l.next, opts.SyncPoints.CommitLog().Next)
	}
	return l
}

// Start begins the work in the background.
func (l *Log) Start() {
	for range maxInFlight {
		l.running.Go(l.runWriter)
	}
	l.running.Go(l.runKeeper)
	l.running.Go(l.runEraser)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requestErasure() // an earlier process may have left one undone
}

// Partition returns the partition with the given directory name.
func (l *Log) Partition(name string) *Partition {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partitions[name]
	if p == nil {
		p = &Partition{log: l, name: name}
		l.partitions[name] = p
	}
	p.forgotten = false
	return p
}

// Unsynced returns the partitions whose segments may lack records.
func (l *Log) Unsynced() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.unsynced() {
		names = append(names, p.name)
	}
	return names
}

func (l *Log) unsynced() (all []*Partition) {
	for p := range l.present {
		if p.unsynced() {
			all = append(all, p)
		}
	}
	return all
}

// Stats returns the counters.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	if l.path != "" {
		s.Size, s.Used = chunkStart(len(l.newest)), int64(len(l.newest)-len(l.free))*chunkSize
	}
	return s
}

// Close ends the work after the logs have been closed, and removes the file durably. It reports false if the file has
// to stay, because it has records of a log that could not be synced.
func (l *Log) Close() (removed bool, err error) {
	l.Abandon()
	if len(l.Unsynced()) > 0 {
		return false, nil
	}
	err = l.removeFile()
	return err == nil, err
}

// Abandon ends the work without writing anything. It may be called again.
func (l *Log) Abandon() {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	l.closed = true
	l.changed.Broadcast()
	l.await(func() bool { return l.noneInFlight() && !l.reading })
	l.mu.Unlock()
	close(l.stop)
	l.running.Wait()
	l.closeFile()
	l.endDrains(l.takeDrains())
}

// await waits until done reports true. l.mu must be held.
func (l *Log) await(done func() bool) {
	l.waiters++
	for !done() {
		l.changed.Wait()
	}
	l.waiters--
}

// removeFile removes the file durably. A damaged one is set aside instead.
func (l *Log) removeFile() error {
	recorded := l.opts.SyncPoints.CommitLog()
	l.mu.Lock()
	if invariants.Enabled {
		l.assertRemovable()
	}
	never := l.path == "" && !l.littered
	// The next file begins above this one, so that a copy of this one cannot pass for it.
	l.next = max(l.next, recorded.Next) + 1
	next, damaged := l.next, DamagedName
	if l.damaged {
		damaged = filepath.Base(l.path)
	}
	l.mu.Unlock()
	if never {
		return nil
	}
	if err := l.opts.SyncPoints.SetCommitLog(syncpoint.CommitLog{Next: next}); err != nil {
		return err
	}
	fsys, in := l.opts.FS, func(name string) string { return filepath.Join(l.opts.Dir, name) }
	for _, err := range []error{fsys.Rename(in(damaged), in(StaleName)), fsys.Remove(in(newName))} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := fsys.Remove(in(FileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fsys.SyncDir(l.opts.Dir)
}

func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
