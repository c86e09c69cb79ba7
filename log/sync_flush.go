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

// Flush syncs everything written before the call. It returns ErrOffline if this sync or an earlier one failed.
func (l *Log) Flush() error {
	l.pauseSyncs()
	defer l.resumeSyncs()
	return l.flushPaused()
}

// syncRetryDelay is the delay before a sync is retried that found no free file descriptor.
const syncRetryDelay = 50 * time.Millisecond

// flushState tracks what remains to be synced. Its lock is never held during I/O.
type flushState struct {
	sync.Mutex
	idle sync.Cond // signalled when busy ends

	// busy is set during a sync, and between pauseSyncs and resumeSyncs. Syncs must not overlap: the kernel reports a
	// lost write to only one of them, and the other would acknowledge the lost records.
	busy bool
	// refused is set if the committer called BeginSync while busy was set.
	refused bool
	// dirty is set from the call of the committer's Dirty until its BeginSync.
	dirty  bool
	source *source // nil without a committer

	// pending are the files that must be durable before later records count as durable, oldest first. The running sync
	// includes pending[:covered].
	pending []commit.Syncer
	covered int
	dir     bool // the log's directory has new entries, which no sync covers yet
	parent  bool // the log's directory is a new entry itself

	// For flush.ms, seenSynced is the recovery point at the last Tick, and seenAt is when a Tick first saw it with
	// unsynced records above it.
	seenSynced int64
	seenAt     time.Time

	files     []commit.Syncer // reused for Target.Files
	collected int64           // Log.written when the last sync began

	syncedAt logPosition // the recovery point with its position, if their offsets are equal

	gaps gaps
	// highRose is set when the commit log has raised the high watermark, until the waiters are woken.
	highRose bool

	watermarks
}

// segmentSync syncs a sealed segment through the handle that wrote it, because only that one is sure to report a failed
// write. endSync then unpins the segment.
type segmentSync struct{ seg *segment }

func (s *segmentSync) Sync() error { return s.seg.data.file.Sync() }

// fileSync syncs a file by name, because the handle that wrote it is closed.
type fileSync struct {
	log  *Log
	name string
}

func (s *fileSync) Sync() error {
	f, err := s.log.openRead(s.name)
	if errors.Is(err, fs.ErrNotExist) && filepath.Ext(s.name) != logExt && s.name != epochFile {
		return nil // a reader rebuilt this index, and then its segment was deleted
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

// markDirty tells the committer that there is something to sync, at most once for each BeginSync.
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

// source connects a log to one committer. A move to another disk replaces it, so that a sync still queued at the old
// disk's committer does not count for the files on the new disk.
type source struct {
	log       *Log
	committer Committer
}

func newSource(l *Log, committer Committer) *source {
	if committer.Dirty == nil {
		return nil
	}
	return &source{l, committer}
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

// beginSync is BeginSync with flush locked.
func (l *Log) beginSync() (commit.Target, bool) {
	// The next append must notify the committer again, because this sync may miss its bytes.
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

// syncTarget returns what a sync that starts now covers. It clears the directory flags, because a failed sync takes the
// log offline and is not repeated. flush must be locked.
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
		Bytes:   l.written.Load() - f.collected,
		Awaited: end.offset > f.durable.offset && l.cfg.Load().FlushMessages == 1 && !l.bulk.Load()}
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
		_ = l.failSync(err) // it logs the error, and the next append returns it
		return false
	}
	end := logPosition{offset: t.Offset, segment: t.Segment, pos: t.Position}
	if end.offset > l.synced.Load() {
		l.advanceSyncPoint(end)
	}
	f := &l.flush
	f.Lock()
	done := f.pending[:f.covered]
	f.Unlock()
	// A segment's file stays pinned while its sync is pending, so no other goroutine closes it.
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

// LeftUnsynced returns the bytes that no sync has begun on, and that flush.messages leaves to the page cache.
func (l *Log) LeftUnsynced() int64 {
	l.flush.Lock()
	defer l.flush.Unlock()
	if l.cfg.Load().FlushMessages == 1 {
		return 0
	}
	return l.written.Load() - l.flush.collected
}

func (l *Log) unsynced() bool {
	l.flush.Lock()
	defer l.flush.Unlock()
	return l.end.offset.Load() != l.synced.Load() || len(l.flush.pending) > 0 || l.flush.dir || l.flush.parent
}

// resumeSyncs ends a sync or a pause, and requests the sync that was refused meanwhile, if any.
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

// pauseSyncs waits for a running sync, and keeps others from starting until resumeSyncs. Log.mu must not be held.
func (l *Log) pauseSyncs() {
	l.flush.Lock()
	for l.flush.busy {
		l.flush.idle.Wait()
	}
	l.flush.busy = true
	l.flush.Unlock()
}

// flushPaused syncs on the caller's goroutine, which has paused other syncs.
func (l *Log) flushPaused() error {
	// A log closes its files while syncs are paused, so only a check during the pause is reliable.
	if l.closed.Load() {
		return ErrClosed
	}
	raised, err := l.flushWithoutWaking()
	l.durableRaised(raised)
	return err
}

// flushWithoutWaking is flushPaused for a caller that knows that the files are open, and may hold Log.mu. It reports
// whether the high watermark rose.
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

// syncAll syncs files in order and stops at the first failure, because syncing later ones could leave a hole.
func syncAll(files []commit.Syncer) error {
	for _, f := range files {
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// flushDue reports whether flush.ms has passed since a Tick first saw the unsynced records. Log.mu must be held.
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
