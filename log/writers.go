package log

import (
	"cmp"
	"container/list"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// writers tracks the segments of a HandleCache that are open for writing: active ones, and sealed ones until they are
// synced. Above the limit they are evicted by the clock algorithm, so that an append to an open file only sets a flag
// under its own log's lock.
//
// A file is never closed with unsynced writes. The kernel may forget a writeback error once nobody has the file open,
// and a sync through a new descriptor would then report success for lost records.
type writers struct {
	limit   int
	turn    chan struct{} // capacity 1; held by the goroutine that evicts, while the others wait behind it
	cleaned chan struct{} // capacity 1; a log has nothing left to sync
	waiting atomic.Bool   // cleaned has a receiver
	evicted atomic.Bool   // the limit was reached at some time

	mu    sync.Mutex // a leaf
	queue list.List  // of *segment; the clock's hand is at the front
}

const (
	// maxEvictionWait is how long one writer waits for syncs to free a file. After that it stays above the limit, so
	// that a stuck disk does not stop the logs on the others.
	maxEvictionWait = time.Second
	// evictionRetry is how soon a waiting writer tries again if no sync wakes it.
	evictionRetry = 50 * time.Millisecond
)

func (w *writers) init() {
	w.limit = math.MaxInt
	w.turn, w.cleaned = make(chan struct{}, 1), make(chan struct{}, 1)
}

func (w *writers) add(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.queued = w.queue.PushBack(s)
}

func (w *writers) remove(s *segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue.Remove(s.queued)
	s.queued = nil
}

func (w *writers) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.queue.Len()
}

// advance moves the hand past a segment and returns it, or nil if there are at most keep.
func (w *writers) advance(keep int) *segment {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queue.Len() <= keep {
		return nil
	}
	front := w.queue.Front()
	w.queue.MoveToBack(front)
	return front.Value.(*segment)
}

// sweep evicts segments until keep are left, and reports whether it succeeded. It skips segments with unsynced writes
// and passes their logs to unsynced. It never waits for a log.
func (w *writers) sweep(keep int, unsynced func(*Log)) bool {
	for range 2 * w.count() { // the first lap may do nothing but clear flags
		s := w.advance(keep)
		if s == nil {
			return true
		}
		if needsSync := s.tryEvict(); needsSync {
			unsynced(s.log)
		}
	}
	return w.count() <= keep
}

// shrink evicts segments down to the limit, and waits for syncs if necessary. The caller holds no lock of any log.
func (w *writers) shrink() {
	if w.count() <= w.limit {
		return
	}
	w.evicted.Store(true)
	deadline := time.NewTimer(maxEvictionWait)
	defer deadline.Stop()
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-deadline.C:
		return
	}
	w.waiting.Store(true)
	defer w.waiting.Store(false)
	for {
		asked := false
		if w.sweep(w.limit, func(l *Log) { asked = l.requestSync() || asked }) || !asked {
			return
		}
		select {
		case <-w.cleaned:
		case <-time.After(evictionRetry):
		case <-deadline.C:
			return
		}
	}
}

// evictOne closes a synced file for a process that is out of descriptors. It does nothing while all logs have fitted
// within the limit: new connections would take the descriptors, and partitions that work would stop.
func (w *writers) evictOne() {
	if w.evicted.Load() {
		w.sweep(max(w.count()-1, 0), func(*Log) {})
	}
}

// noteClean wakes a writer that waits for a file.
func (w *writers) noteClean() {
	if !w.waiting.Load() {
		return
	}
	select {
	case w.cleaned <- struct{}{}:
	default:
	}
}

// tryEvict releases the writer's handle of s, unless s is in use or was written since the last try. It reports whether
// s has to be synced first.
func (s *segment) tryEvict() (needsSync bool) {
	l := s.log
	if !l.recovered.Load() || !l.mu.TryLock() {
		return false
	}
	defer l.mu.Unlock()
	active := s == l.list.Load().active()
	if active && s.writer.written {
		s.writer.written = false
		return false
	}
	// Log.mu keeps the log end fixed, so a sync that starts after this check does not use the file.
	l.flush.Lock()
	offline := l.Err() != nil // nothing of it will be synced
	free := !l.flush.busy && (offline || active && l.EndOffset() == l.synced.Load())
	l.flush.Unlock()
	if free {
		s.unpin()
	}
	return !free
}

// requestSync asks for a sync regardless of the flush settings. It reports false if the log has no committer.
func (l *Log) requestSync() bool {
	l.flush.Lock()
	to := l.flush.source
	l.flush.Unlock()
	if to == nil {
		return false
	}
	l.markDirty()
	if to.committer.Hurry != nil {
		to.committer.Hurry()
	}
	return true
}

// keepFileLimit must follow, with no lock held, anything that may open a segment for writing. The goroutine that opened
// a file closes another, which slows down a writer that gets ahead of the syncs.
func (l *Log) keepFileLimit() {
	if l.openedFile.Load() && l.openedFile.Swap(false) {
		l.handles.writers.shrink()
	}
}

// openForWrite opens the active segment's file. It stays open while Log.mu, which must be held, is locked, and while it
// has unsynced writes. If the process is out of descriptors, it fails and the log stays online.
func (s *segment) openForWrite() error {
	if s.writer.pinned {
		// Only a second write marks the file as busy, or one request to all partitions would evict the busy ones.
		s.writer.written = true
		return s.checkFileIfDue()
	}
	if err := s.reopen(); err != nil {
		return s.log.storageFailed(fmt.Errorf("reopening %s: %w", s.path(logExt), err))
	}
	return s.checkFileIfDue()
}

func (s *segment) reopen() error {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	size, err := file.Size()
	if err == nil && size < s.size.Load() {
		err = s.shrunkTo(size)
	}
	if err = cmp.Or(s.log.Err(), err); err != nil { // the handle of an offline log may be read-only
		handles.release(&s.data)
		return err
	}
	s.hold()
	return nil
}

// hold turns the caller's reference to the handle into the writer's.
func (s *segment) hold() {
	s.writer.pinned = true
	s.log.handles.setWriter(&s.data, true)
	s.log.handles.writers.add(s)
	s.log.openedFile.Store(true)
}
