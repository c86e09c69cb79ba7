package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/internal/invariants"
	"gregor/log/vfs"
)

// swap replaces the segments old with outs. After a power cut, Open finds one of these states:
//
//   - Some files end in .cleaned, and others may end in .swap. Open removes them all, so the clean did not happen.
//   - All files end in .swap, or some have their final names. Open deletes the old segments and removes the suffix,
//     unless Contents shows that no old segment was deleted yet.
//
// The old segments are deleted durably, the oldest first, so that no record survives without the records after it.
func (c *cleaner) swap(outs outputs, old segments) error {
	c.files.Lock()
	defer c.files.Unlock()
	if err := cmp.Or(c.syncSealed(), c.voidSealed()); err != nil {
		return c.discardOutputs(outs, err)
	}
	if c.truncated() || !c.stillInLog(old) {
		return c.discardOutputs(outs, errSegmentGone)
	}
	if err := c.withdraw(baseRange{old[0].base, old.active().base + 1}); err != nil {
		return c.discardOutputs(outs, c.writeError(err))
	}
	defer c.reinstate()
	fresh, err := outs.openSegments(old[0])
	if err != nil {
		return c.discardOutputs(outs, c.writeError(err))
	}
	if err := c.renameToSwap(outs); err != nil {
		closeFresh(fresh...)
		return err
	}
	snapshots := c.replaceInList(fresh, old)
	c.damage.changing.Store(nil) // discard records the size of fresh before the first original goes; see swapHasBegun
	err = c.replaceOnDisk(fresh, old)
	if err == nil {
		c.releaseFresh(fresh)
	} else {
		c.unswapped = append(c.unswapped, fresh...)
	}
	if osfile.NoSpace(err) {
		_ = c.Flush() // the log is opened again without its unsynced records; a failure takes it offline too
	}
	if err != nil {
		return c.setOffline(fmt.Errorf("swapping in %s: %w; the next start ends it", fresh[0].path(logExt), err))
	}
	for _, offset := range snapshots {
		c.removeSnapshot(offset, nil)
	}
	return nil
}

// releaseFresh gives up the handles that openSegments has adopted.
func (l *Log) releaseFresh(fresh segments) {
	for _, s := range fresh {
		for _, f := range []*sharedFile{&s.data, &s.offsets.file, &s.times.file} {
			l.handles.release(f)
		}
		if s.aborted.entries() > 0 {
			l.handles.release(&s.aborted.file)
		}
	}
}

// stillInLog reports whether old are still adjacent, sealed segments of the log.
func (c *cleaner) stillInLog(old segments) bool {
	list := *c.Log.list.Load()
	i := slices.Index(list, old[0])
	return i >= 0 && i+len(old) < len(list) && slices.Equal(list[i:i+len(old)], old)
}

// openSegments opens each output. first is the first segment that they replace.
func (outs outputs) openSegments(first *segment) (fresh segments, err error) {
	for _, out := range outs {
		s, err := out.openSegment()
		if err != nil {
			closeFresh(fresh...)
			return nil, err
		}
		fresh = append(fresh, s)
	}
	fresh[0].firstOpen.Store(first.firstOpen.Load()) // at the other bases it is unknown
	return fresh, nil
}

// openSegment returns out as a segment with open handles, under the final names of its files.
func (out *output) openSegment() (*segment, error) {
	s := newSegment(out.log, out.base)
	s.data.adopt(out.file)
	for _, x := range []struct{ to, from *segmentIndex }{
		{&s.offsets, &out.offsets}, {&s.times, &out.times}, {&s.aborted, &out.aborted},
	} {
		if x.from.ext == txnExt && x.from.entries() == 0 {
			continue
		}
		f, err := out.log.openRead(out.name(x.from.ext))
		if err != nil {
			closeFresh(s)
			return nil, err
		}
		x.to.file.adopt(f)
		x.to.reset(x.from.entries())
	}
	s.size.Store(out.end)
	s.maxTime.Store(out.maxTime.Load())
	// The aborted transactions were taken from verified indexes, so this index needs no check.
	s.writer.abortedInFile = s.aborted.entries()
	s.proven.Store(s.base)
	s.loaded.Store(true)
	return s, nil
}

// closeFresh closes the indexes of segments that will not be published. Their .log handles belong to the outputs.
func closeFresh(fresh ...*segment) {
	for _, s := range fresh {
		for _, f := range []vfs.File{s.offsets.file.file, s.times.file.file, s.aborted.file.file} {
			if f != nil {
				_ = f.Close() // only read
			}
		}
	}
}

// renameToSwap durably renames the files from .cleaned to .swap, after which Open may complete the swap. The first
// output is renamed last, because its .cleaned files invalidate all later ones. After a failure renameToSwap removes
// them all, because a later Open would swap them into a log that has changed since.
func (c *cleaner) renameToSwap(outs outputs) error {
	for _, out := range slices.Backward(outs) {
		err := c.renameAll(out.base, cleanedExt, swapExt)
		if err == nil {
			err = c.fs.SyncDir(c.Dir())
		}
		if err == nil {
			continue
		}
		if undo := c.undoSwap(outs); undo != nil {
			return c.setOffline(fmt.Errorf("taking back a swap of %s: %w", c.Dir(), errors.Join(undo, err)))
		}
		return c.writeError(err)
	}
	return nil
}

// undoSwap closes and durably removes the files of outs, whatever their suffix.
func (c *cleaner) undoSwap(outs outputs) (err error) {
	c.room.Free()
	for _, out := range outs {
		err = errors.Join(err, out.file.Close())
	}
	if len(outs) > 1 {
		err = errors.Join(err, c.invalidateSwaps(outs[0].base))
	}
	for _, suffix := range []string{swapExt, cleanedExt} { // while there is a .cleaned, a .swap does not count
		if err != nil && len(outs) > 1 {
			return err // otherwise some outputs could be left to replace all of the old segments
		}
		for _, out := range outs {
			for _, ext := range segmentExts() {
				err = errors.Join(err, c.removeIfExists(filepath.Join(c.Dir(), fileName(out.base, ext)+suffix)))
			}
		}
		err = errors.Join(err, c.fs.SyncDir(c.Dir()))
	}
	return err
}

// invalidateSwaps durably renames the .log.swap at base back to .cleaned. In one step, that keeps Open from completing
// this swap and all later ones.
func (l *Log) invalidateSwaps(base int64) error {
	path := filepath.Join(l.Dir(), fileName(base, logExt))
	if err := l.fs.Rename(path+swapExt, path+cleanedExt); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return l.fs.SyncDir(l.Dir())
}

// renameAll changes the suffix of a segment's files. The transaction index may not exist, nor any index after a
// failure.
func (l *Log) renameAll(base int64, from, to string) error {
	for _, ext := range segmentExts() {
		path := filepath.Join(l.Dir(), fileName(base, ext))
		err := l.fs.Rename(path+from, path+to)
		if err != nil && (ext == logExt || !errors.Is(err, fs.ErrNotExist)) {
			return err
		}
	}
	return nil
}

// replaceInList publishes the segment list with fresh in place of old, and returns the producer snapshots to delete.
func (c *cleaner) replaceInList(fresh, old segments) (snapshots []int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := *c.Log.list.Load()
	i := slices.Index(list, old[0]) // Log.files is held: it is there
	next := list[i+len(old)]
	if invariants.Enabled {
		c.assertReplaceable(fresh[0], old, next)
	}
	c.moveHighWatermark(old, next.base)
	changed := slices.Concat(list[:i], fresh, list[i+len(old):])
	c.purges.add(c.filter.TakePurged(), func() { c.setSegments(changed) })
	newest, _ := c.snapshots.newest()
	c.snapshots.offsets = slices.DeleteFunc(c.snapshots.offsets, func(offset int64) bool {
		if offset == newest || offset <= fresh[0].base || offset >= next.base || fresh[fresh.find(offset)].base == offset {
			return false
		}
		snapshots = append(snapshots, offset)
		return true
	})
	return snapshots
}

// moveHighWatermark moves a high watermark at the end of a replaced segment to the same offset in the next segment. It
// must be stored before the list, because readers load the list first.
func (c *cleaner) moveHighWatermark(old segments, next int64) {
	c.flush.Lock()
	defer c.flush.Unlock()
	high := c.high.load()
	if high.segment >= old[0].base && high.segment < next {
		c.high.store(logPosition{offset: max(high.offset, next), segment: next})
	}
}

// replaceOnDisk deletes the old files, and gives the new ones their final names.
func (c *cleaner) replaceOnDisk(fresh, old segments) error {
	if err := c.discard(old); err != nil {
		return err
	}
	if err := c.fs.SyncDir(c.Dir()); err != nil {
		return err
	}
	for _, s := range fresh {
		if err := c.renameAll(s.base, swapExt, ""); err != nil {
			return err
		}
	}
	return c.fs.SyncDir(c.Dir())
}
