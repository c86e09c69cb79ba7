package log

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/vfs"
)

// This file takes deleted records out of segments that stay. See docs/design/deletion.md.

// minPurgePause is the least time between two cleans for expired tombstones, which a replica may keep from going.
const minPurgePause = time.Minute

// cleaning is what the cleans of a log share.
type cleaning struct {
	// running is held by Clean and DropTrimmed, whose files have the same names. It is above Log.files.
	running sync.Mutex
	// purgeDue makes the last sealed segment count as dirty, so that a clean removes the expired tombstones.
	purgeDue atomic.Bool
	// purgeAfterMs is the time before which purgeDue is not set again.
	purgeAfterMs atomic.Int64
}

// TrimmedSegment is a segment with records below the log start offset.
type TrimmedSegment struct {
	Base   int64
	Active bool
	// Rewritten says that it lacks its first records already, as after an earlier DropTrimmed.
	Rewritten bool
	// TrimmedBytes is the size of its batches below the log start, and KeptBytes that of the others.
	TrimmedBytes, KeptBytes int64
}

// Trimmed describes the segment that holds the log start offset. found is false unless that segment also has a
// batch of records that lies wholly below the start.
func (l *Log) Trimmed() (TrimmedSegment, bool, error) {
	for {
		list, start := l.list.Load(), l.StartOffset()
		s := (*list)[max(list.find(start), 0)]
		if s.base >= start || l.doubtedStart() != nil {
			return TrimmedSegment{}, false, nil
		}
		cut, err := s.cutPoint(start)
		found := TrimmedSegment{
			Base: s.base, Active: s == list.active(), TrimmedBytes: cut.pos, KeptBytes: s.size.Load() - cut.pos,
		}
		if err == nil && cut.pos > 0 {
			err = s.scan(s.base, logPosition{offset: math.MaxInt64}, func(scan *scanner, _ vfs.File) (bool, error) {
				// DropTrimmed leaves an empty batch, but a message of an older format can have the same size.
				empty := scan.entry.Size == batch.HeaderSize && scan.entry.Magic == 2
				if empty {
					found.TrimmedBytes -= batch.HeaderSize
				}
				showsBase := scan.entry.Magic == 2 || scan.entry.Codec == batch.None
				found.Rewritten = empty || (showsBase && scan.entry.BaseOffset > s.base)
				return false, nil
			})
		}
		if err != nil && l.changedSince(list) {
			continue
		}
		return found, err == nil && found.TrimmedBytes > 0, err
	}
}

// Roll closes the active segment if it has the given base offset.
func (l *Log) Roll(base int64) error {
	defer l.keepFileLimit()
	l.mu.Lock()
	defer l.mu.Unlock()
	active := l.list.Load().active()
	if err := l.writable(); err != nil || active.base != base || active.size.Load() == 0 {
		return err
	}
	_, err := l.roll(active)
	return err
}

// Shrink releases the space that the file system has set aside beyond the end of a closed segment. It does nothing
// if base is not that of such a segment.
func (l *Log) Shrink(base int64) error {
	l.files.Lock() // nothing else changes the size of a closed segment
	defer l.files.Unlock()
	list := *l.list.Load()
	i := list.find(base)
	if err := l.writable(); err != nil || i < 0 || i == len(list)-1 || list[i].base != base {
		return err
	}
	path := list[i].path(logExt)
	info, err := l.fs.Stat(path)
	if err != nil {
		return err
	}
	file, err := l.fs.Open(path)
	if err != nil {
		return err
	}
	err = errors.Join(file.Truncate(info.Size()), file.Close())
	if setter, ok := l.fs.(vfs.ModTimeSetter); ok && err == nil {
		err = setter.SetModTime(path, info.ModTime()) // records without timestamps are as old as their file
	}
	return err
}

// DropTrimmed writes the segment that holds start again, without the batches below it. start and bound are the
// checkpointed log start offset and recovery point. It reports false if the segment cannot be replaced yet: it must
// be closed, and end at or below bound and the last stable offset. Its error wraps a *diskroom.Shortage if
// the disk cannot spare room for the copy.
func (l *Log) DropTrimmed(ctx context.Context, start, bound int64) (done bool, err error) {
	if !l.cleaning.running.TryLock() {
		return false, nil
	}
	defer l.cleaning.running.Unlock()
	c := l.newErasingCleaner(ctx)
	list := *l.list.Load()
	i := list.find(start)
	end, err := l.cleanEnd(list, start, 0)
	if err != nil || i < 0 || i >= end || list[i+1].base > bound {
		return false, err
	}
	if current := l.StartOffset(); current < start || current >= list[i+1].base {
		return false, nil // the log has been truncated, or a later trim has passed the whole segment
	}
	err = c.dropBelowStart(list[i], start, list[i+1].base)
	if errors.Is(err, errSegmentGone) || errors.Is(err, fs.ErrNotExist) || (err != nil && c.truncated()) {
		return false, nil
	}
	return err == nil, err
}

// newErasingCleaner returns a cleaner that compacts nothing, and only reads and replaces segments.
func (l *Log) newErasingCleaner(ctx context.Context) *cleaner {
	return &cleaner{
		Log: l, ctx: ctx, buf: make([]byte, chunkBytes), truncationsBefore: l.truncations.Load(),
		filter: compact.NewFilter(nil, compact.Rules{}, nil),
	}
}

// dropBelowStart replaces s, which ends at the offset next, with a copy that lacks the batches below start. The copy
// keeps the name, like a compacted segment, so recovery and Apache Kafka know how to complete the swap.
func (c *cleaner) dropBelowStart(s *segment, start, next int64) error {
	aborted, err := c.AbortedIn(start, next)
	if err != nil {
		return err
	}
	cut, err := s.cutPoint(start)
	if err != nil {
		return err
	}
	kept := batch.HeaderSize + s.size.Load() - cut.pos
	need := kept + min(s.indexBytes(), kept)
	defer c.claimRoom(need)()
	c.room.Repays(s.size.Load() - kept)
	if err := c.room.Reserve(c.ctx, need); err != nil {
		return err
	}
	out, err := c.newOutput(s.base)
	if err != nil {
		return c.writeError(err)
	}
	for _, a := range aborted {
		if a.LastOffset < next { // an entry belongs to the segment of its marker
			out.aborted.add(appendAborted(nil, a))
		}
	}
	err = c.entries(s, start-1, func(b []byte) (bool, error) { return true, c.copyEntry(out, b, start) })
	if err == nil {
		err = c.write(out)
	}
	if err == nil {
		err = c.finish(out, segments{s})
	}
	if err != nil {
		return c.discardOutputs(outputs{out}, c.writeError(err))
	}
	return c.swap(outputs{out}, segments{s})
}

// copyEntry appends the entry b to out. Of the batch that ends just below start it keeps only the header, without which
// a truncation to the log start would go back to the base of the segment.
func (c *cleaner) copyEntry(out *output, b []byte, start int64) error {
	e, from := entryAt(b, 0), len(out.buf)
	switch {
	case e.LastOffset >= start:
		out.buf = append(out.buf, b...)
	case e.Magic == 2:
		h, err := batch.ReadHeader(b)
		if err != nil {
			return err
		}
		out.buf = batch.AppendEmpty(out.buf, &h)
	default: // the older formats have no empty entries
		return nil
	}
	e = entryAt(out.buf, from)
	out.addToIndexes(out.end, &e)
	out.end += int64(e.Size)
	if len(out.buf) < len(c.buf) {
		return nil
	}
	return c.write(out)
}

// PrepareCompaction gives compaction work in a log that gets no records: an active segment that has reached
// segment.ms, and tombstones that have expired. Expired tombstones cause at most one compaction in lagMs.
func (l *Log) PrepareCompaction(ctx context.Context, lagMs int64) error {
	list, now := *l.list.Load(), l.now().UnixMilli()
	if active := list.active(); active.size.Load() > 0 {
		_, afterMs := l.rollLimits()
		// A first batch that is dated in the future must not hold back the erasure of other keys.
		afterMs = min(afterMs, later(active.firstAppended.Load(), lagMs))
		// The compaction of these records will also remove the tombstones that have expired by then.
		if now > afterMs && l.oldEnoughToRoll(-1) {
			return l.Roll(active.base)
		}
		return nil
	}
	if l.firstDirty(list) < list.active().base || now < l.cleaning.purgeAfterMs.Load() {
		return nil
	}
	horizon, err := l.firstDeleteHorizon(ctx, list[max(list.find(l.StartOffset()), 0):len(list)-1])
	if errors.Is(err, errSegmentGone) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && horizon <= min(l.earliestMs(), now) {
		l.cleaning.purgeAfterMs.Store(later(now, max(lagMs, minPurgePause.Milliseconds())))
		l.cleaning.purgeDue.Store(true)
	}
	return err
}

// firstDeleteHorizon returns when the first tombstone in some sealed segments expires, or math.MaxInt64. It reads each
// segment only once.
func (l *Log) firstDeleteHorizon(ctx context.Context, sealed segments) (int64, error) {
	first := int64(math.MaxInt64)
	for _, s := range sealed {
		if s.deleteHorizon.Load() == 0 {
			horizon, err := l.newErasingCleaner(ctx).readDeleteHorizon(s)
			if err != nil {
				return 0, err
			}
			s.deleteHorizon.Store(max(horizon, 1))
		}
		first = min(first, s.deleteHorizon.Load())
	}
	return first, nil
}

func (c *cleaner) readDeleteHorizon(s *segment) (int64, error) {
	first := int64(math.MaxInt64)
	var reader batch.Reader
	defer reader.Release()
	err := c.entries(s, s.base, func(b []byte) (bool, error) {
		if entryAt(b, 0).Magic < 2 {
			return true, nil
		}
		h, err := batch.ReadHeader(b)
		horizon, stamped := h.DeleteHorizon()
		if err != nil || !stamped || horizon >= first || h.Control() {
			return true, err
		}
		// A batch keeps its horizon when its tombstones are gone, so the records have to tell.
		err = reader.Reset(b, 0)
		for record := new(batch.Record); err == nil && reader.Next(record); {
			if record.Value == nil {
				first = horizon
			}
		}
		return true, cmp.Or(err, reader.Err())
	})
	return first, err
}

// eraseFromCommitLog has the commit log overwrite its copies of records that have left the log.
func (l *Log) eraseFromCommitLog() {
	if c := l.commitLog.Load(); c != nil {
		c.RequestErasure()
	}
}
