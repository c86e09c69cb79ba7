package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/invariants"
)

// A pass syncs one log at a time and pauses in between, so that frames neither wait behind many syncs nor find the
// disk's allowance of operations spent. It does without pauses as far as the file fills faster. When three quarters
// are in use, or somebody waits, it runs hurriedSyncs at a time.
const (
	syncPause    = 5 * time.Millisecond
	maxPauses    = 20 * time.Second // of one pass together
	hurriedSyncs = 32
)

// Drain has the segments of all partitions synced that have records in the commit log now. The channel is closed when
// that has been done, or has failed.
func (l *Log) Drain(hurry bool) <-chan struct{} {
	done := make(chan struct{})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.path == "" {
		close(done)
		return done
	}
	l.drains, l.hurry = append(l.drains, done), l.hurry || hurry
	l.changed.Broadcast()
	signal(l.wakeKeeper)
	return done
}

func (l *Log) takeDrains() []chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	drains := l.drains
	l.drains, l.passDue = nil, false
	return drains
}

func (l *Log) endDrains(drains []chan struct{}) {
	l.mu.Lock()
	l.hurry = l.hurry && len(l.drains) > 0
	l.mu.Unlock()
	for _, done := range drains {
		close(done)
	}
}

// unstick has the obstacle looked at again. l.mu must be held.
func (l *Log) unstick() {
	if l.obstacle != nil {
		l.passDue = true
		signal(l.wakeKeeper)
	}
}

// pass syncs the segments, and then frees the frames that no partition needs any more.
func (l *Log) pass() {
	defer l.endDrains(l.takeDrains())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.path == "" {
		return
	}
	l.entries = 0
	if l.syncSegments(); l.closed {
		return
	}
	h, obstacle := l.header, error(nil)
	h.tail, l.snapshot = l.next, nil
	for _, p := range l.unsynced() {
		h.tail = min(h.tail, p.first)
		switch {
		case p.owner != nil:
		case p.deleting:
			obstacle = cmp.Or(obstacle, errDeletionRuns)
		default:
			obstacle = fmt.Errorf("%w of %s, which is offline; repair or delete that partition", ErrOnlyCopy, p.name)
		}
	}
	reported := l.needsAttention()
	l.obstacle = obstacle // from here on, a partition that comes back asks for a pass
	if l.retiring && obstacle == nil {
		l.obstacle = l.retire()
	} else if !l.retiring && h.tail > l.tail {
		l.advance(h)
	}
	if l.needsAttention() && !reported {
		l.opts.Logger.Warn("the commit log cannot be freed, so partitions sync their own segments, which is slower",
			"file", l.path, "reason", l.obstacle)
	}
}

// ErrOnlyCopy is the obstacle of a partition that is offline, and has not synced its segments.
var ErrOnlyCopy = errors.New("it has the only copy of the last records")

var errDeletionRuns = errors.New("it keeps the last records of a deleted partition until the deletion is durable")

// needsAttention reports whether the file has an obstacle that does not go away by itself. l.mu must be held.
func (l *Log) needsAttention() bool { return l.obstacle != nil && l.obstacle != errDeletionRuns }

// awaitedSync is a sync that a pass has asked for.
type awaitedSync struct {
	partition *Partition
	number    uint64
}

func (s awaitedSync) over() bool {
	p := s.partition
	return !p.unsynced() || p.owner == nil || p.ended >= s.number
}

// syncSegments has each partition synced once, oldest first. l.mu is held, and released while it waits.
func (l *Log) syncSegments() {
	var due, running []awaitedSync
	for _, p := range l.unsynced() {
		due = append(due, awaitedSync{p, p.begun + 1})
	}
	slices.SortFunc(due, func(a, b awaitedSync) int { return cmp.Compare(a.partition.first, b.partition.first) })
	free := len(l.free)
	for i, s := range due {
		l.await(func() bool {
			running = slices.DeleteFunc(running, awaitedSync.over)
			return l.closed || len(running) == 0 || l.hurried() && len(running) < hurriedSyncs
		})
		// The pass is to end before half of the space is gone that was free at its start.
		if early := i*free > 2*(free-len(l.free))*len(due); early && !l.hurried() && !s.over() {
			l.pause(min(syncPause, maxPauses/time.Duration(len(due))))
		}
		if l.closed {
			return
		}
		if owner := s.partition.owner; !s.over() {
			running = append(running, s)
			l.mu.Unlock()
			owner.SyncSegments()
			l.mu.Lock()
		}
	}
	l.await(func() bool {
		running = slices.DeleteFunc(running, awaitedSync.over)
		return l.closed || len(running) == 0
	})
}

func (l *Log) hurried() bool {
	return l.hurry || l.retiring || 4*len(l.free) < len(l.newest) || l.entries >= l.passEntries
}

// pause waits with l.mu released.
func (l *Log) pause(d time.Duration) {
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-time.After(d):
	case <-l.stop:
	}
}

// advance makes h the header, and frees the chunks below its tail. l.mu is held, and released for the write.
func (l *Log) advance(h header) {
	if invariants.Enabled {
		l.assertFreeable(h.tail)
	}
	path := l.path
	l.mu.Unlock()
	err := l.update(path, h.chunks, h)
	l.mu.Lock()
	if err != nil {
		l.fail(err)
		return
	}
	l.tail = h.tail
	l.freeChunks()
	l.prune()
}

// freeChunks frees the chunks below the tail, unless a frame from there is still in flight. Its write would land on the
// next frame in its chunk, so its end frees them. l.mu must be held.
func (l *Log) freeChunks() {
	if l.awaitsWriteBelowTail() {
		return
	}
	for chunk, newest := range l.newest {
		if newest != 0 && newest < l.tail && chunk != l.head {
			l.newest[chunk], l.free = 0, append(l.free, chunk)
			l.fills[chunk].live = 0
		}
	}
	slices.Sort(l.free) // the first chunks have been written before, and the last may only be allocated
	l.startErasure()
}

func (l *Log) awaitsWriteBelowTail() bool { return slices.ContainsFunc(l.inFlight, l.isBelowTail) }

func (l *Log) isBelowTail(f *frame) bool { return f.sequence != 0 && f.sequence < l.tail }

// retire removes the file once nothing in it is needed. l.mu is held, and released for the I/O.
func (l *Log) retire() error {
	if len(l.unsynced()) > 0 {
		l.passDue = true // they took their last appends while this pass ran
		return nil
	}
	l.await(func() bool { return l.noneInFlight() && !l.reading && l.erasing == noChunk })
	l.closeFile()
	l.mu.Unlock()
	err := l.removeFile()
	l.mu.Lock()
	if err != nil {
		time.AfterFunc(retryDelay, func() { l.Drain(false) })
		return err
	}
	l.path, l.retiring, l.littered, l.newest, l.free = "", false, false, nil, nil
	l.damaged, l.missing = false, nil
	l.fills, l.erasure = nil, erasure{erasing: noChunk}
	l.tail, l.retryAt = l.next, time.Now().Add(retryDelay)
	l.prune()
	return nil
}

// prune forgets the partitions that have nothing in the file. l.mu must be held.
func (l *Log) prune() {
	for p := range l.present {
		if p.unsynced() || p.inFile() {
			continue
		}
		delete(l.present, p)
		if p.forgotten {
			p.releaseName()
		}
	}
}
