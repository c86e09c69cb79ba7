package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// As in Kafka, the files of a compacted segment end in .cleaned while they are written, and in .swap during the swap.
const (
	cleanedExt = ".cleaned"
	swapExt    = ".swap"
)

// output is a segment that a clean writes. Its files have cleanedExt until the swap.
type output struct {
	*segment
	file vfs.File
	buf  []byte // entries that are not written yet
	end  int64  // the size of the segment, including buf

	next int64 // the offset after its last entry

	trickle trickle
}

// outputs replace one group of segments, and are in the order of their offsets. There is more than one only if the
// group has grown beyond the largest segment: a delete horizon lengthens the timestamps of a batch, and the broker may
// compress less well than the producer.
type outputs []*output

func (outs outputs) last() *output { return outs[len(outs)-1] }

// claimRoom opens the claim of the outputs that follow. Those that are not discarded stay when it ends.
func (c *cleaner) claimRoom(expected int64) (end func()) {
	c.room = c.Room().Open(diskroom.Replacement, expected)
	return func() {
		c.room.Keep()
		c.room = nil
	}
}

// newOutput creates the .log.cleaned file, after it removes any files that a failed clean has left.
func (c *cleaner) newOutput(base int64) (*output, error) {
	s := newSegment(c.Log, base)
	s.suffix = cleanedExt
	for _, ext := range segmentExts() {
		if err := c.removeIfExists(s.path(ext)); err != nil {
			return nil, err
		}
	}
	f, err := c.fs.Create(s.path(logExt))
	if err != nil {
		return nil, err
	}
	return &output{segment: s, file: f, trickle: trickle{disk: c.Disk(), work: diskturn.Compaction}}, nil
}

// segmentExts returns the extensions of a segment's files. The .log comes first, because it decides whether the segment
// exists.
func segmentExts() []string { return []string{logExt, indexExt, timeExt, txnExt} }

// cleanGroup compacts segments and swaps the result in. If the disk has no room for a copy of their size, a trial first
// finds out how much is kept. passed says that the segments stay as they are, and that the clean can go on after them.
func (c *cleaner) cleanGroup(old segments) (passed bool, err error) {
	size := old.size()
	if size <= c.Room().Available(diskroom.Replacement) {
		defer c.claimRoom(size)() // how much is kept is not known, so nothing is reserved
		return false, c.rewrite(old)
	}
	trial, err := c.try(old)
	if err != nil {
		return false, c.writeError(err)
	}
	if len(old) == 1 && !trial.Stats().Changed() {
		c.filter.Pass(trial)
		c.countGroup(1, 1)
		return true, nil
	}
	kept := trial.Stats().BytesKept
	need := kept + min(old[0].indexBytes(), kept)
	defer c.claimRoom(need)()
	c.room.Repays(size - kept)
	if err := c.room.Reserve(c.ctx, need); err != nil {
		c.filter.Pass(trial)
		return diskroom.Lacks(err), c.writeError(err)
	}
	return false, c.rewrite(old)
}

// try passes segments through a trial of the filter, and writes nothing.
func (c *cleaner) try(old segments) (trial *compact.Filter, err error) {
	trial = c.filter.Trial()
	var kept []byte
	return trial, c.entriesFor(trial, old, func(b []byte) (err error) {
		kept, err = trial.Entry(kept[:0], b)
		return err
	})
}

// rewrite replaces segments with what the filter keeps. It leaves a single segment alone if nothing in it would change.
func (c *cleaner) rewrite(old segments) error {
	out, err := c.newOutput(old[0].base)
	if err != nil {
		return c.writeError(err)
	}
	outs := outputs{out}
	before := c.filter.Stats()
	err = c.entriesFor(c.filter, old, func(b []byte) error { return c.filterEntry(&outs, b) })
	if err == nil {
		err = c.write(outs.last())
	}
	after := c.filter.Stats()
	unchanged := len(old) == 1 && after.BytesKept-before.BytesKept == old[0].size.Load() &&
		after.EntriesRebuilt == before.EntriesRebuilt
	for i := 0; i < len(outs) && err == nil && !unchanged; i++ {
		err = c.finish(outs[i], old)
	}
	if err != nil {
		return c.discardOutputs(outs, c.writeError(err))
	}
	if unchanged {
		err = c.discardOutputs(outs, nil)
	} else if err := c.swap(outs, old); err != nil {
		return err
	}
	c.countGroup(len(old), len(outs))
	return err
}

func (c *cleaner) countGroup(segmentsOld, segmentsNew int) {
	c.done.Filter = c.filter.Stats()
	c.done.SegmentsOld += segmentsOld
	c.done.SegmentsNew += segmentsNew
}

// writeError adds the directory to err, and wraps ErrNoSpace if the disk is full.
func (c *cleaner) writeError(err error) error {
	if osfile.NoSpace(err) {
		return fmt.Errorf("%w: cleaning %s: %w", ErrNoSpace, c.Dir(), err)
	}
	return fmt.Errorf("cleaning %s: %w", c.Dir(), err)
}

// discardOutputs closes and removes the files of outs. It returns cause, if that is set.
func (c *cleaner) discardOutputs(outs outputs, cause error) (err error) {
	c.room.Free()
	for _, out := range outs {
		_ = out.trickle.wait() // the file is of no use anyway
		err = errors.Join(err, out.file.Close())
		for _, ext := range segmentExts() {
			err = errors.Join(err, c.removeIfExists(out.path(ext)))
		}
	}
	return cmp.Or(cause, err) // the next clean or Open removes any file that is left
}

// entriesFor calls visit with each entry of the segments, and prepares the filter for each segment.
func (c *cleaner) entriesFor(filter *compact.Filter, old segments, visit func(b []byte) error) error {
	for _, s := range old {
		written, err := s.modified()
		if errors.Is(err, fs.ErrNotExist) {
			return errSegmentGone
		}
		if err != nil {
			return err
		}
		filter.KeepLegacyDeletes = written > c.legacyHorizon
		filter.KeepDeletesFrom(c.purges.heldFrom())
		if err := c.entries(s, s.base, func(b []byte) (bool, error) { return true, visit(b) }); err != nil {
			return err
		}
	}
	return nil
}

// filterEntry appends to outs what the filter keeps of one entry.
func (c *cleaner) filterEntry(outs *outputs, b []byte) error {
	out := outs.last()
	if err := c.room.Take(c.ctx, 0); err != nil { // the clean may read for a long time without writing
		return err
	}
	from := len(out.buf)
	var err error
	if out.buf, err = c.filter.Entry(out.buf, b); err != nil || len(out.buf) == from {
		return err
	}
	kept := out.buf[from:]
	e, err := batch.ReadEntry(kept)
	if err != nil {
		return err
	}
	if out.end > 0 && out.end+int64(len(kept)) > c.largest {
		if out, err = c.continueOutput(out, from); err != nil {
			return err
		}
		*outs = append(*outs, out)
	}
	out.addToIndexes(out.end, &e)
	out.end += int64(len(kept))
	out.next = e.LastOffset + 1
	// An aborted transaction belongs into the index of the segment that has its marker.
	for _, a := range c.filter.TakeAborted() {
		var b [txnEntrySize]byte
		out.aborted.add(appendAborted(b[:0], AbortedTxn(a)))
	}
	if len(out.buf) >= len(c.buf) {
		if err := c.pace(len(out.buf)); err != nil {
			return err
		}
		return c.write(out)
	}
	return nil
}

// continueOutput ends full before the entry at position from of its buffer, and returns a new output with that entry in
// its buffer. No gap is left between the two, so recovery can tell that the first is complete.
func (c *cleaner) continueOutput(full *output, from int) (*output, error) {
	entry := slices.Clone(full.buf[from:])
	full.buf = full.buf[:from]
	if err := cmp.Or(c.pace(from), c.write(full)); err != nil {
		return nil, err
	}
	out, err := c.newOutput(full.next)
	if err != nil {
		return nil, err
	}
	out.buf = entry
	return out, nil
}

// write empties the buffer of out.
func (c *cleaner) write(out *output) error {
	if len(out.buf) == 0 {
		return nil
	}
	if err := c.room.Take(c.ctx, int64(len(out.buf))); err != nil {
		return err
	}
	// A write that extends the file would make XFS set aside as much space again, which the claim does not cover.
	if err := out.file.Truncate(out.end); err != nil {
		return err
	}
	if _, err := out.file.WriteAt(out.buf, out.end-int64(len(out.buf))); err != nil {
		return err
	}
	out.buf = out.buf[:0]
	return out.trickle.wrote(out.file, out.end)
}

// finish writes the indexes of out, and syncs all files and the directory.
func (c *cleaner) finish(out *output, old segments) error {
	if err := c.room.Take(c.ctx, out.indexBytes()); err != nil {
		return err
	}
	out.size.Store(out.end)
	if err := out.seal(); err != nil {
		return err
	}
	files := []string{out.name(indexExt), out.name(timeExt)}
	if out.aborted.entries() > 0 {
		if err := out.aborted.seal(); err != nil {
			return err
		}
		files = append(files, out.name(txnExt))
	}
	// Tombstones of magic 0 and 1, and segments without timestamps, are as old as their files.
	if err := keepTime(out, old[len(old)-1]); err != nil {
		return err
	}
	if err := out.trickle.wait(); err != nil {
		return err
	}
	if err := out.file.Sync(); err != nil {
		return err
	}
	for _, name := range files {
		f, err := out.log.openRead(name)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return out.log.fs.SyncDir(out.log.Dir())
}

// indexBytes returns the size of the offset index and the time index.
func (s *segment) indexBytes() int64 {
	return int64(s.offsets.entries()*offsetEntrySize + s.times.entries()*timeEntrySize)
}

// keepTime gives the output the modification time of the newest segment that it replaces.
func keepTime(out *output, newest *segment) error {
	setter, ok := out.log.fs.(vfs.ModTimeSetter)
	if !ok {
		return nil
	}
	written, err := newest.modified()
	if err != nil {
		return err
	}
	return setter.SetModTime(out.path(logExt), time.UnixMilli(written))
}
