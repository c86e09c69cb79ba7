package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"
)

// AdvanceStart moves the log start offset forward (MoveStart) and deletes the segments below it (DeleteBelowStart).
func (l *Log) AdvanceStart(offset int64) error {
	if err := l.MoveStart(offset); err != nil {
		return err
	}
	return l.DeleteBelowStart()
}

// MoveStart moves the log start offset forward, at most to the high watermark: readers find nothing below it from now on. An offset below the
// start changes nothing. The start is kept by the caller (log-start-offset-checkpoint), before he calls DeleteBelowStart if it is not to
// fall back after a crash to the base of the segment that holds it. It writes nothing.
func (l *Log) MoveStart(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writable(); err != nil {
		return err
	}
	if high := l.HighWatermark(); offset > high {
		return fmt.Errorf("%w: moving the log start to %d, the high watermark is %d", ErrOffsetOutOfRange, offset, high)
	}
	l.start.Store(max(l.start.Load(), offset))
	return nil
}

// DeleteBelowStart deletes the segments that lie wholly below the log start offset. Appends and syncs go on meanwhile.
func (l *Log) DeleteBelowStart() error {
	l.files.Lock()
	defer l.files.Unlock()
	if l.doubtedStart() != nil || len(l.discards.segments) == 0 && (*l.list.Load()).find(l.StartOffset()) <= 0 {
		return l.writable()
	}
	if err := l.syncSealed(); err != nil {
		return err
	}
	start := l.StartOffset()
	if l.tierMark.Load() != nil {
		// The first segment will not show that these records are gone, should the checkpoint be lost.
		if err := l.saveEpochsBelow(start); err != nil {
			return err
		}
	}
	gone, err := l.deleteBelow(start)
	if err != nil || len(gone) == 0 {
		return err
	}
	if l.unlisted += len(gone); l.unlisted*segmentsPerListing >= len(*l.list.Load()) {
		l.unlisted = 0
		l.expireCopies(start)
	}
	return l.expireLosses(start)
}

// segmentsPerListing spaces out expireCopies, which lists the directory. A log with more segments than this runs it
// only after it has deleted one in so many.
const segmentsPerListing = 100

// SizeBelow returns the number and total size of the sealed segments that lie wholly below offset.
func (l *Log) SizeBelow(offset int64) (segments int, bytes int64) {
	list := *l.list.Load()
	segments = max(list.find(offset), 0)
	for _, s := range list[:segments] {
		bytes += s.size.Load()
	}
	return segments, bytes
}

// deleteBelow deletes and returns the segments that lie wholly below offset. Log.files is held, and the log settled.
func (l *Log) deleteBelow(offset int64) (segments, error) {
	gone, snapshots, err := l.dropBelow(offset)
	if err != nil {
		return nil, err
	}
	// The epochs below stay until the next open: they are needed should the new start be forgotten.
	err = l.discard(gone)
	if l.hasRemoteOnly() {
		// A segment that stays or comes back needs its snapshot, for the transactions that began in the remote store.
		if err == nil {
			err = l.offlineIf(l.fs.SyncDir(l.Dir()))
		}
		if err != nil {
			return gone, err
		}
	}
	for _, offset := range snapshots {
		l.removeSnapshot(offset, nil)
	}
	return gone, err
}

// dropBelow publishes the log without the segments below an offset, and returns those and the snapshots that go with them.
func (l *Log) dropBelow(below int64) (gone segments, snapshots []int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writable(); err != nil {
		return nil, nil, err
	}
	list := *l.list.Load()
	i := min(list.find(below), l.firstPendingSync(list))
	if i <= 0 {
		return nil, nil, nil
	}
	kept := slices.Clone(list[i:])
	l.list.Store(&kept)
	newest, _ := l.snapshots.newest()
	l.snapshots.offsets = slices.DeleteFunc(l.snapshots.offsets, func(offset int64) bool {
		if offset >= kept[0].base || offset == newest {
			return false
		}
		snapshots = append(snapshots, offset)
		return true
	})
	return list[:i], snapshots, nil
}

// firstPendingSync is the place of the first segment of list that a sync waits for, which cannot be deleted yet: with flush.messages above 1 the log start may pass
// what was sealed after settle. len(list) if there is none.
func (l *Log) firstPendingSync(list segments) int {
	l.flush.Lock()
	defer l.flush.Unlock()
	for _, p := range l.flush.pending {
		if sealed, ok := p.(*segmentSync); ok {
			if i := slices.Index(list, sealed.seg); i >= 0 {
				return i
			}
		}
	}
	return len(list)
}

// syncSealed makes sure that no sync waits for a file of a sealed segment, which could then not be deleted. Log.files is held.
func (l *Log) syncSealed() error {
	l.flush.Lock()
	waiting := len(l.flush.pending) > 0
	l.flush.Unlock()
	if !waiting {
		return l.writable()
	}
	return l.Flush()
}

// deletedExt goes after the name of a file that is to be removed, as in Kafka. Open removes what a stop left of them.
const deletedExt = ".deleted"

// discards are segments on their way off the disk. Guarded by Log.files.
type discards struct {
	segments []*segment  // not in the list any more, whose files have their names yet, in the order in which they go
	files    []discarded // renamed
	renamed  bool        // a segment has been, at any time; the directory may not have been synced since
	// lingering are the renamed segments that still use disk space, for Forecast.
	lingering []lingering
}

// lingering is a deleted segment whose file has not been removed yet, or is still open.
type lingering struct {
	segment *segment
	due     time.Time
}

func (d lingering) read() bool { return d.segment.data.users.Load() > 0 }

// discarded is a file with deletedExt.
type discarded struct {
	name string
	due  time.Time
	err  error // of the last attempt to remove it
}

// removalRetry is the pause before a file that could not be removed is tried again.
const removalRetry = time.Second

// discard takes segments off the disk that are not in the published list any more: their files get the suffix .deleted at once and are
// removed by Sweep file.delete.delay.ms later. Log.files must be held, and Log.mu not: this is I/O, which no append waits for. No
// sync may be pending for the segments (settle). Slices of them stay readable until they are released.
//
// The segments go in the order of list, each for good before the next: a directory may forget any of several renames, and the log must not come
// back with a hole in it. The .log goes before its indexes: while it is there the segment is. The last rename is durable with the next
// sync, or when the caller syncs the directory. After an error (ErrNoSpace; others take the log offline) what is left goes with the next discard.
func (l *Log) discard(list []*segment) error {
	l.mu.Lock()
	for _, s := range list {
		s.retire()
	}
	l.mu.Unlock()
	l.discards.segments = append(l.discards.segments, list...)
	if err := l.recordContents(true); err != nil {
		return l.storageFailed(fmt.Errorf("recording the deletion of segments of %s: %w", l.Dir(), err))
	}
	for ; len(l.discards.segments) > 0; l.discards.renamed = true {
		var err error
		if l.discards.renamed {
			err = l.fs.SyncDir(l.Dir())
		}
		if err == nil {
			err = l.markDeleted(l.discards.segments[0])
		}
		if err != nil {
			return l.storageFailed(fmt.Errorf("deleting a segment of %s: %w", l.Dir(), err))
		}
		l.discards.segments = l.discards.segments[1:]
		l.needDirSync()
	}
	l.discards.segments = nil
	if l.cfg.Load().FileDeleteDelayMs == 0 {
		l.sweep()
	}
	return nil
}

// markDeleted renames the files of s.
func (l *Log) markDeleted(s *segment) error {
	// A reader that is rebuilding the indexes would write them under their old names.
	s.loadMu.Lock()
	s.discarded = true
	s.loadMu.Unlock()
	due := l.now().Add(milliseconds(l.cfg.Load().FileDeleteDelayMs))
	for _, ext := range []string{logExt, indexExt, timeExt, txnExt} {
		err := l.fs.Rename(s.path(ext), s.path(ext)+deletedExt)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		l.discards.files = append(l.discards.files, discarded{name: s.name(ext) + deletedExt, due: due})
	}
	l.discards.lingering = append(l.discards.lingering, lingering{s, due})
	return nil
}

// Sweep removes the files of segments that were deleted file.delete.delay.ms ago. It returns when the next ones are due, zero if there
// are none. Removing a large file may take long; nothing but truncation, compaction and Close waits for it.
func (l *Log) Sweep() (next time.Time) {
	l.files.Lock()
	defer l.files.Unlock()
	return l.sweep()
}

// SweepError returns why a file of a deleted segment could not be removed, or nil. Sweep tries it again.
func (l *Log) SweepError() error {
	l.files.Lock()
	defer l.files.Unlock()
	for _, d := range l.discards.files {
		if d.err != nil {
			return d.err
		}
	}
	return nil
}

// sweep does it with Log.files held.
func (l *Log) sweep() (next time.Time) { return l.sweepAt(l.now()) }

// sweepAll does not wait for file.delete.delay.ms.
func (l *Log) sweepAll() { l.sweepAt(l.now().Add(milliseconds(l.cfg.Load().FileDeleteDelayMs))) }

func (l *Log) sweepAt(now time.Time) (next time.Time) {
	left := l.discards.files[:0]
	for _, d := range l.discards.files {
		if !d.due.After(now) {
			d.err = l.fs.Remove(filepath.Join(l.Dir(), d.name))
			if d.err == nil || errors.Is(d.err, fs.ErrNotExist) {
				continue
			}
			d.due = l.now().Add(removalRetry)
		}
		if next.IsZero() || d.due.Before(next) {
			next = d.due
		}
		left = append(left, d)
	}
	l.discards.files = left
	l.discards.lingering = slices.DeleteFunc(l.discards.lingering, func(d lingering) bool {
		return !d.due.After(now) && !d.read()
	})
	return next
}
