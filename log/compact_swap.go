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

// swap replaces the segments old with out. After a power cut, Open finds one of these states:
//
//   - Some files end in .cleaned, and others may end in .swap. Open removes them all, so the clean did not happen.
//   - All files end in .swap, or some have their final names. Open deletes the old segments and removes the suffix,
//     unless Contents shows that no old segment was deleted yet.
//
// The old segments are deleted durably, the oldest first, so that no record survives without the records after it.
func (c *cleaner) swap(out *output, old segments) error {
	c.files.Lock()
	defer c.files.Unlock()
	if err := cmp.Or(c.syncSealed(), c.voidSealed()); err != nil {
		return c.discardOutput(out, err)
	}
	if c.truncated() || !c.stillInLog(old) {
		return c.discardOutput(out, errSegmentGone)
	}
	if err := c.withdraw(baseRange{old[0].base, old.active().base + 1}); err != nil {
		return c.discardOutput(out, c.writeError(err))
	}
	defer c.reinstate()
	fresh, err := out.openSegment(old[0])
	if err != nil {
		return c.discardOutput(out, c.writeError(err))
	}
	if err := c.renameToSwap(out); err != nil {
		closeFresh(fresh)
		return err
	}
	snapshots := c.replaceInList(fresh, old)
	c.damage.changing.Store(nil) // discard records the size of fresh before the first original goes; see swapHasBegun
	err = c.replaceOnDisk(fresh, old)
	for _, f := range []*sharedFile{&fresh.data, &fresh.offsets.file, &fresh.times.file, &fresh.aborted.file} {
		if f.file != nil {
			c.handles.release(f)
		}
	}
	if osfile.NoSpace(err) {
		_ = c.Flush() // the log is opened again without its unsynced records; a failure takes it offline too
	}
	if err != nil {
		return c.setOffline(fmt.Errorf("swapping in %s: %w; the next start ends it", fresh.path(logExt), err))
	}
	for _, offset := range snapshots {
		c.removeSnapshot(offset, nil)
	}
	return nil
}

// stillInLog reports whether old are still adjacent, sealed segments of the log.
func (c *cleaner) stillInLog(old segments) bool {
	list := *c.Log.list.Load()
	i := slices.Index(list, old[0])
	return i >= 0 && i+len(old) < len(list) && slices.Equal(list[i:i+len(old)], old)
}

// openSegment returns out as a segment with open handles, under the final names of its files.
func (out *output) openSegment(first *segment) (*segment, error) {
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
	s.firstOpen.Store(first.firstOpen.Load())
	s.loaded.Store(true)
	return s, nil
}

// closeFresh closes the indexes of a segment that will not be published. Its .log handle belongs to the output.
func closeFresh(s *segment) {
	for _, f := range []vfs.File{s.offsets.file.file, s.times.file.file, s.aborted.file.file} {
		if f != nil {
			_ = f.Close() // only read
		}
	}
}

// renameToSwap durably renames the files from .cleaned to .swap, after which Open may complete the swap. After a
// failure it removes them all, because a later Open would swap them into a log that has changed since.
func (c *cleaner) renameToSwap(out *output) error {
	dir := c.Dir()
	err := c.renameAll(out.base, cleanedExt, swapExt)
	if err == nil {
		if err = c.fs.SyncDir(dir); err == nil {
			return nil
		}
	}
	undo := out.file.Close()
	for _, suffix := range []string{swapExt, cleanedExt} { // while there is a .cleaned, a .swap does not count
		for _, ext := range segmentExts() {
			undo = errors.Join(undo, c.removeIfExists(filepath.Join(dir, fileName(out.base, ext)+suffix)))
		}
		undo = errors.Join(undo, c.fs.SyncDir(dir))
	}
	if undo != nil {
		return c.setOffline(fmt.Errorf("taking back a swap of %s: %w", dir, errors.Join(undo, err)))
	}
	return c.writeError(err)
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
func (c *cleaner) replaceInList(fresh *segment, old segments) (snapshots []int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := *c.Log.list.Load()
	i := slices.Index(list, old[0]) // Log.files is held: it is there
	next := list[i+len(old)]
	if invariants.Enabled {
		c.assertReplaceable(fresh, old, next)
	}
	c.moveHighWatermark(old, next.base)
	changed := slices.Concat(list[:i], segments{fresh}, list[i+len(old):])
	c.purges.add(c.filter.TakePurged(), func() { c.setSegments(changed) })
	newest, _ := c.snapshots.newest()
	c.snapshots.offsets = slices.DeleteFunc(c.snapshots.offsets, func(offset int64) bool {
		if offset == newest || offset <= fresh.base || offset >= next.base {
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
func (c *cleaner) replaceOnDisk(fresh *segment, old segments) error {
	if err := c.discard(old); err != nil {
		return err
	}
	if err := c.fs.SyncDir(c.Dir()); err != nil {
		return err
	}
	if err := c.renameAll(fresh.base, swapExt, ""); err != nil {
		return err
	}
	return c.fs.SyncDir(c.Dir())
}
