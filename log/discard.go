package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskroom"
)

// AdvanceStart is MoveStart followed by DeleteBelowStart.
func (l *Log) AdvanceStart(offset int64) error {
	if err := l.MoveStart(offset); err != nil {
		return err
	}
	return l.DeleteBelowStart()
}

// MoveStart raises the log start offset, which hides the records below it from readers. offset must not be above the
// high watermark, and one below the log start changes nothing. MoveStart does no I/O: the caller writes
// log-start-offset-checkpoint before DeleteBelowStart, or a crash resets the log start to the base of its segment.
// A caller that chooses the start, instead of copying it, takes offset from StartFor.
func (l *Log) MoveStart(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.moveStart(offset)
}

// moveStart is MoveStart for a caller that holds Log.mu.
func (l *Log) moveStart(offset int64) error {
	if err := l.writable(); err != nil {
		return err
	}
	if high := l.HighWatermark(); offset > high {
		return fmt.Errorf("%w: moving the log start to %d, the high watermark is %d", ErrOffsetOutOfRange, offset, high)
	}
	l.raiseStart(max(l.start.Load(), offset))
	return nil
}

// raiseStart stores a log start that is not lower. Log.mu must be held.
func (l *Log) raiseStart(offset int64) {
	if invariants.Enabled {
		l.assertStartRises(offset)
	}
	l.start.Store(offset)
}

// DeleteBelowStart deletes the segments that lie wholly below the log start offset. It blocks no append or sync.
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
		// If the checkpoint is lost, only the tier mark shows that these records were deleted.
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

// segmentsPerListing limits how often expireCopies lists the directory: only after one in so many of the log's segments
// has been deleted.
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

// deleteBelow deletes and returns the segments wholly below offset. The caller holds Log.files and ran syncSealed.
func (l *Log) deleteBelow(offset int64) (segments, error) {
	l.rememberSkips()
	gone, snapshots, err := l.dropBelow(offset)
	if err != nil {
		return nil, err
	}
	// The older leader epochs stay until the next Open, because a crash may lose the new log start.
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

// dropBelow takes the segments below an offset out of the list, and returns them and the offsets of their snapshots.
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
	if err := l.checkDeletable(list[i].base); err != nil {
		return nil, nil, err
	}
	kept := slices.Clone(list[i:])
	l.setSegments(kept)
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

// firstPendingSync returns the index of the first segment that awaits a sync and so cannot be deleted, or len(list).
// With flush.messages above 1, the log start may pass a segment that was sealed after syncSealed.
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

// syncSealed completes the pending syncs of sealed segments, so that they can be deleted. Log.files must be held.
func (l *Log) syncSealed() error {
	l.flush.Lock()
	waiting := len(l.flush.pending) > 0
	l.flush.Unlock()
	if !waiting {
		return l.writable()
	}
	return l.Flush()
}

// deletedExt is the suffix of a file that awaits removal, as in Kafka. Open removes any that are left.
const deletedExt = ".deleted"

// discards tracks the segments that are being deleted. Guarded by Log.files.
type discards struct {
	segments []*segment  // out of the list but not renamed yet, in the order of deletion
	files    []discarded // renamed
	renamed  bool        // set by the first rename; the directory may not have been synced since
	// lingering are the renamed segments that still use disk space, for Forecast.
	lingering []lingering
}

// lingering is a deleted segment whose file has not been removed yet, or is still open.
type lingering struct {
	segment *segment
	due     time.Time
	room    diskroom.Entry
}

func (d lingering) read() bool { return d.segment.data.users.Load() > 0 }

// discarded is a file that has been renamed to end in deletedExt.
type discarded struct {
	name string
	due  time.Time
	err  error // of the last attempt to remove it
}

// removalRetry is the delay before a failed removal is retried.
const removalRetry = time.Second

// discard deletes segments that have left the list. It renames their files to .deleted, and Sweep removes those after
// file.delete.delay.ms. Slices stay readable until they are released. The caller holds Log.files but not Log.mu, so
// that appends do not wait, and no sync may be pending for the segments (see syncSealed).
//
// Each segment's rename is durable before the next begins, because a crash may undo any unsynced rename and must not
// leave a hole in the log. The .log is renamed first, since it decides whether the segment exists. The last rename is
// durable with the next sync of the directory. After ErrNoSpace the next discard deletes the rest; a disk failure takes
// the log offline.
func (l *Log) discard(list []*segment) error {
	l.mu.Lock()
	for _, s := range list {
		s.retire()
	}
	l.mu.Unlock()
	l.eraseFromCommitLog()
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
		l.sweepAt(l.now())
	}
	return nil
}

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
	room := l.Room().Hold(s.size.Load(), l.sweepNow)
	l.discards.lingering = append(l.discards.lingering, lingering{s, due, room})
	return nil
}

// Sweep removes the files of segments whose file.delete.delay.ms has passed. It returns when the next are due, or the
// zero time. Removing a large file can be slow, but only truncation, compaction and Close wait for it.
func (l *Log) Sweep() (next time.Time) {
	l.files.Lock()
	defer l.files.Unlock()
	return l.sweepAt(l.now())
}

// sweepNow removes the files of all deleted segments, because the disk is short of space.
func (l *Log) sweepNow() {
	l.files.Lock()
	defer l.files.Unlock()
	if !l.closed.Load() { // otherwise the directory may belong to another log
		l.sweepAll()
	}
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

// sweepAll does not wait for file.delete.delay.ms.
func (l *Log) sweepAll() {
	now := l.now()
	for i := range l.discards.files {
		l.discards.files[i].due = now
	}
	for i := range l.discards.lingering {
		l.discards.lingering[i].due = now
	}
	l.sweepAt(now)
}

func (l *Log) sweepAt(now time.Time) (next time.Time) {
	l.discards.lingering = slices.DeleteFunc(l.discards.lingering, func(d lingering) bool {
		if d.due.After(now) || d.read() {
			return false
		}
		d.room.Free()
		return true
	})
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
	return next
}
