package log

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"gregor/log/commit"
)

// Flush syncs everything written before the call. The error is ErrOffline when the sync, or an earlier one, failed.
func (l *Log) Flush() error {
	if l.closed.Load() {
		return ErrClosed
	}
	l.pauseSyncs()
	defer l.resumeSyncs()
	return l.flushPaused()
}

// syncRetryDelay is the pause before a sync is tried again that found no free file descriptor.
const syncRetryDelay = 50 * time.Millisecond

// flushState is what a sync needs to know. The lock comes after Log.mu and before waiters.mu, and is never held over I/O.
type flushState struct {
	sync.Mutex
	idle sync.Cond // signalled when busy ends

	// busy says that a sync runs, or that something that must not run beside one does (truncation, close, rename). Two syncs at
	// a time could tell success to one for bytes that the kernel has just told the other it lost.
	busy bool
	// refused says that a sync was asked for while busy.
	refused bool
	// dirty says that the committer was told and has not asked yet.
	dirty bool

	// pending are files that must be durable before bytes written after them count as durable, oldest first. A sync that runs
	// covers the first covered of them.
	source  *source // nil: whoever uses the log calls Flush
	pending []commit.Syncer
	covered int
	dir     bool // the log's directory has new entries, which no sync covers yet
	parent  bool // the log's directory is a new entry itself

	// seenSynced is the recovery point that the last Tick with unsynced bytes saw, first at seenAt; for flush.ms.
	seenSynced int64
	seenAt     time.Time

	files     []commit.Syncer // memory of Target.Files
	collected int64           // Log.written when the last sync began

	syncedAt mark // the recovery point with its position, if their offsets are equal

	gaps gaps
	// highRose says that the commit log has raised the high watermark, and the waiters have not been woken yet.
	highRose bool

	watermarks
}

// segmentSync syncs a sealed segment by the handle that its bytes were written to, which reports every error since, and then
// lets it go.
type segmentSync struct{ seg *segment }

func (s *segmentSync) Sync() error { return s.seg.data.file.Sync() }

// fileSync syncs a file by name: its handle was closed after it was written.
type fileSync struct {
	log  *Log
	name string
}

func (s *fileSync) Sync() error {
	f, err := s.log.openRead(s.name)
	if errors.Is(err, fs.ErrNotExist) && filepath.Ext(s.name) != logExt && s.name != epochFile {
		return nil // it went with its segment, after a reader had rebuilt it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// dirSync syncs the entries of a directory.
type dirSync struct {
	log    *Log
	parent bool
}

func (s *dirSync) Sync() error {
	if s.parent {
		return s.log.fs.SyncDir(s.log.parentDir())
	}
	return s.log.fs.SyncDir(s.log.Dir())
}

func (l *Log) needSync(s commit.Syncer) {
	l.flush.Lock()
	l.flush.pending = append(l.flush.pending, s)
	l.flush.dir = true
	l.flush.gaps.last++
	l.flush.Unlock()
}

func (l *Log) needDirSync() {
	l.flush.Lock()
	l.flush.dir = true
	l.flush.gaps.last++
	l.flush.Unlock()
}

// markDirty tells the committer that there are bytes to sync, once until it asks for them.
func (l *Log) markDirty() {
	l.flush.Lock()
	to := l.flush.source
	tell := to != nil && !l.flush.dirty
	l.flush.dirty = true
	l.flush.Unlock()
	if tell {
		to.committer.Dirty(to)
	}
}

// source is the log as its committer knows it. A log that was moved to another disk has another, so that the committer of the old disk, which may
// have been told before, does not take its bytes to be where it syncs.
type source struct {
	log       *Log
	committer interface{ Dirty(commit.Source) }
	watcher   highWatermarkWatcher // the committer, if it is one
}

// highWatermarkWatcher is a committer that checkpoints high watermarks, which may move long after the last write.
type highWatermarkWatcher interface{ HighWatermarkMoved() }

func newSource(l *Log, committer interface{ Dirty(commit.Source) }) *source {
	if committer == nil {
		return nil
	}
	watcher, _ := committer.(highWatermarkWatcher)
	return &source{l, committer, watcher}
}

// BeginSync implements commit.Source.
func (s *source) BeginSync() (commit.Target, bool) {
	l := s.log
	l.flush.Lock()
	defer l.flush.Unlock()
	if l.flush.source != s {
		return commit.Target{}, false
	}
	return l.beginSync()
}

// EndSync implements commit.Source. The log is not moved between the two.
func (s *source) EndSync(t commit.Target, err error) { s.log.EndSync(t, err) }

var _ commit.Source = (*Log)(nil)

// BeginSync implements commit.Source.
func (l *Log) BeginSync() (commit.Target, bool) {
	l.flush.Lock()
	defer l.flush.Unlock()
	return l.beginSync()
}

// beginSync does it with flush locked.
func (l *Log) beginSync() (commit.Target, bool) {
	// From here on an append tells the committer again: its bytes may miss this sync.
	l.flush.dirty = false
	if l.flush.busy {
		l.flush.refused = true
		return commit.Target{}, false
	}
	if l.closed.Load() {
		return commit.Target{}, false
	}
	t, ok := l.syncTarget()
	l.flush.busy = ok
	return t, ok
}

// syncTarget says what a sync that starts now covers. flush must be locked. A directory is not asked for twice: if its sync fails,
// the log is offline.
func (l *Log) syncTarget() (commit.Target, bool) {
	f := &l.flush
	end, synced := l.end.load(), l.synced.Load()
	if l.Err() != nil {
		return commit.Target{}, false
	}
	l.beginClosingGaps()
	if end.offset == synced && len(f.pending) == 0 && !f.dir && !f.parent {
		l.closeGaps(end)
		return commit.Target{}, false
	}
	f.files = append(f.files[:0], f.pending...)
	f.covered = len(f.pending)
	if f.parent {
		f.files = append(f.files, &dirSync{l, true})
	}
	if f.dir {
		f.files = append(f.files, &dirSync{l, false})
	}
	f.parent, f.dir = false, false
	if end.offset > synced {
		list := *l.list.Load()
		f.files = append(f.files, list[list.find(end.segment)])
		f.gaps.inDoubt = false
		if l.needsFirstSyncPoint(end) {
			f.files = append(f.files, &firstSyncPoint{l, end})
		}
	}
	t := commit.Target{Files: f.files, Offset: end.offset, Segment: end.segment, Position: end.pos,
		Bytes: l.written.Load() - f.collected, Awaited: end.offset > f.durable.offset && l.cfg.Load().FlushMessages == 1}
	f.collected += t.Bytes
	return t, true
}

// Sync implements commit.Syncer for the bytes of an active segment.
func (s *segment) Sync() error { return s.data.file.Sync() }

// EndSync implements commit.Source.
func (l *Log) EndSync(t commit.Target, err error) {
	l.durableRaised(l.endSync(t, err))
	l.resumeSyncs()
}

// endSync records the result of a sync and reports whether the high watermark rose. The caller wakes the waiters.
func (l *Log) endSync(t commit.Target, err error) bool {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		// A file could not be opened, so no sync has failed. Everything stays pending for the next attempt.
		l.flush.Lock()
		l.flush.covered, l.flush.dir, l.flush.parent = 0, true, true
		l.flush.Unlock()
		time.AfterFunc(syncRetryDelay, l.markDirty)
		return false
	}
	if err != nil {
		_ = l.setOffline(err) // logged, kept, and told to the next writer
		return false
	}
	end := mark{offset: t.Offset, segment: t.Segment, pos: t.Position}
	if end.offset > l.synced.Load() {
		l.advanceSyncPoint(end)
	}
	f := &l.flush
	f.Lock()
	done := f.pending[:f.covered]
	f.Unlock()
	// While a segment is among the pending nobody else lets its handle go.
	for _, s := range done {
		if sealed, ok := s.(*segmentSync); ok {
			sealed.seg.unpin()
		}
	}
	f.Lock()
	defer f.Unlock()
	f.pending = f.pending[f.covered:]
	if len(f.pending) == 0 {
		f.pending = nil
	}
	f.covered = 0
	l.synced.Store(max(l.synced.Load(), t.Offset))
	f.syncedAt = end
	return l.raiseDurable(l.closeGaps(end))
}

// unsynced says that there is something to sync.
func (l *Log) unsynced() bool {
	l.flush.Lock()
	defer l.flush.Unlock()
	return l.end.offset.Load() != l.synced.Load() || len(l.flush.pending) > 0 || l.flush.dir || l.flush.parent
}

// resumeSyncs ends busy.
func (l *Log) resumeSyncs() {
	f := &l.flush
	f.Lock()
	clear(f.files)
	f.busy, f.gaps.bypass = false, false
	again := f.refused
	f.refused = false
	f.idle.Broadcast()
	f.Unlock()
	if l.EndOffset() == l.synced.Load() {
		l.handles.writers.noteClean()
	}
	if again {
		l.markDirty()
	}
}

// pauseSyncs waits until no sync runs and keeps others from starting, until ready. Log.mu must not be held.
func (l *Log) pauseSyncs() {
	l.flush.Lock()
	for l.flush.busy {
		l.flush.idle.Wait()
	}
	l.flush.busy = true
	l.flush.Unlock()
}

// flushPaused syncs on the caller's goroutine, between exclude and ready.
func (l *Log) flushPaused() error {
	raised, err := l.flushWithoutWaking()
	l.durableRaised(raised)
	return err
}

// flushWithoutWaking is flushPaused without waking anyone, so Log.mu may be held. It reports whether the high watermark
// rose.
func (l *Log) flushWithoutWaking() (raised bool, err error) {
	l.flush.Lock()
	t, ok := l.syncTarget()
	l.flush.Unlock()
	if !ok {
		return false, l.Err()
	}
	err = syncAll(t.Files)
	raised = l.endSync(t, err)
	return raised, cmp.Or(l.Err(), err)
}

// syncAll syncs in order up to the first failure: what comes after would leave a hole.
func syncAll(files []commit.Syncer) error {
	for _, f := range files {
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// flushDue says that unsynced bytes were seen by a Tick flush.ms ago. Log.mu must be held.
func (l *Log) flushDue(now time.Time) bool {
	f := &l.flush
	f.Lock()
	defer f.Unlock()
	synced := l.synced.Load()
	if l.end.offset.Load() == synced || f.seenSynced != synced || f.seenAt.IsZero() {
		f.seenSynced, f.seenAt = synced, now
		if l.end.offset.Load() == synced {
			f.seenAt = time.Time{}
		}
		return false
	}
	return now.Sub(f.seenAt).Milliseconds() >= l.cfg.Load().FlushMs
}
