package log

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// ErrNotYet is wrapped by the errors of DropTrimmed that say what it waits for.
var ErrNotYet = errors.New("it waits")

// NoteTrim records that the records below an offset were deleted on request, rather than by retention.
func (l *Log) NoteTrim(below int64) {
	trimmed := &l.cleaning.trimmedBelow
	for old := trimmed.Load(); old < below && !trimmed.CompareAndSwap(old, below); {
		old = trimmed.Load()
	}
}

// TrimmedBelow returns the highest offset of NoteTrim since Open, or 0.
func (l *Log) TrimmedBelow() int64 { return l.cleaning.trimmedBelow.Load() }

// TrimmedSegment is a segment with records below the log start offset.
type TrimmedSegment struct {
	Base   int64
	Active bool
	// Certain says that retention cannot have moved the start past all of these records: one is below TrimmedBelow, or
	// the start lies inside a batch.
	Certain bool
	// TrimmedBytes is the size of its batches that lie wholly below the log start, and KeptBytes that of the others.
	TrimmedBytes, KeptBytes int64
	// NewestMs is the largest timestamp of the former. If they have none, it is when the segment was begun, as far as
	// that is known. The time of its file would not do, because later records keep changing that.
	NewestMs int64
}

// Trimmed describes the segment that holds the log start offset. found is false unless its file has a record below
// that start, and the start is proven.
func (l *Log) Trimmed() (_ TrimmedSegment, found bool, err error) {
	for {
		list, start := l.list.Load(), l.StartOffset()
		s := (*list)[max(list.find(start), 0)]
		if s.base >= start || l.doubtedStart() != nil {
			return TrimmedSegment{}, false, nil
		}
		t, found, err := s.trimmed(start)
		if err == nil || !l.changedSince(list) {
			t.Active = s == list.active()
			return t, found && err == nil, err
		}
	}
}

func (s *segment) trimmed(start int64) (t TrimmedSegment, found bool, err error) {
	first, err := s.firstRecord(s.base)
	if _, damaged := errors.AsType[*CorruptError](err); damaged {
		first, err = s.base, nil // the copy begins at the start, so it may not meet the damage
	}
	if err != nil || first >= start {
		return t, false, err
	}
	cut, err := s.cutPoint(start)
	if err != nil {
		return t, false, err
	}
	t = TrimmedSegment{Base: s.base, TrimmedBytes: cut.pos, KeptBytes: s.size.Load() - cut.pos}
	t.Certain = first < s.log.TrimmedBelow()
	if !t.Certain && cut.offset < start { // the start lies inside a batch, or in a gap that compaction has left
		next, err := s.firstRecord(cut.offset)
		if err != nil {
			return t, false, err
		}
		t.Certain = next < start
	}
	t.NewestMs, err = s.newestBelow(cut)
	if err == nil && t.NewestMs < 0 {
		t.NewestMs, err = s.writtenMs()
		t.NewestMs = min(t.NewestMs, s.firstAppended.Load())
	}
	return t, true, err
}

// firstRecord returns the offset of the first record in the batches from the one that holds from, or math.MaxInt64.
func (s *segment) firstRecord(from int64) (first int64, err error) {
	first = math.MaxInt64
	var reader batch.Reader
	defer reader.Release()
	err = s.scan(from, logPosition{offset: math.MaxInt64}, func(scan *scanner, file vfs.File) (bool, error) {
		b, err := readAt(file, scan.at, scan.entry.Size)
		if err != nil {
			return false, fmt.Errorf("reading %s: %w", s.path(logExt), err)
		}
		if err := batch.Verify(b); err != nil {
			return false, s.corrupt(scan.at, err)
		}
		var record batch.Record
		err = reader.Reset(b, 0)
		if err == nil && reader.Next(&record) {
			first = record.Offset
			return false, nil
		}
		if err == nil {
			err = reader.Err()
		}
		return true, s.decodeError(scan, err)
	})
	return first, err
}

// newestBelow returns the largest timestamp of the batches below cut. The time index has that of all batches up to the
// last entry of the offset index, so only the later ones are read.
func (s *segment) newestBelow(cut logPosition) (newest int64, err error) {
	newest = noTime
	indexed, err := s.timeBefore(cut.offset)
	if err != nil || cut.pos == 0 {
		return newest, err
	}
	if indexed.number >= 0 {
		newest, _ = timeEntry(indexed.entry[:])
	}
	from := s.base
	last, err := s.offsets.floor(cut.offset - 1 - s.base)
	if err != nil {
		return newest, err
	}
	if last.number >= 0 {
		relative, _ := offsetEntry(last.entry[:])
		from += relative
	}
	err = s.scan(from, cut, func(scan *scanner, _ vfs.File) (bool, error) {
		newest = max(newest, scan.entry.MaxTimestamp)
		return true, nil
	})
	return newest, err
}

// MayBeCut reports whether the log start lies inside the batch that holds a local offset. Each replica cuts that batch
// at its own time, so its copies have the same offsets but not the same bytes.
func (l *Log) MayBeCut(offset int64) (bool, error) {
	start := l.StartOffset()
	if l.SegmentAt(offset).Base() >= start {
		return false, nil
	}
	slice, err := l.Fetch(FetchRequest{Offset: start, MaxBytes: batch.EntryHeaderSize, Limit: ToLogEnd})
	if err != nil {
		return false, err
	}
	header, err := slice.Detach()
	if err != nil || header == nil {
		return false, err
	}
	e, err := batch.ReadEntry(header)
	hidesBase := e.Magic < 2 && e.Codec != batch.None
	return err == nil && offset <= e.LastOffset && (e.BaseOffset < start || hidesBase), err
}

// DropTrimmed writes the closed segment that holds start again, without the records below it. start and bound are the
// checkpointed log start offset and recovery point. It reports false if the log has changed, so that there may be
// nothing left to do. Its error wraps ErrNotYet, or a *diskroom.Shortage if the disk cannot spare room for the copy.
func (l *Log) DropTrimmed(ctx context.Context, start, bound int64) (done bool, err error) {
	if !l.cleaning.running.TryLock() {
		return false, fmt.Errorf("%w for the compaction of the partition to end", ErrNotYet)
	}
	defer l.cleaning.running.Unlock()
	c := l.newErasingCleaner(ctx)
	list := *l.list.Load()
	i := list.find(start)
	if i < 0 || i == len(list)-1 {
		return false, nil
	}
	// Open transactions are no obstacle, because the copy keeps every record from start on.
	switch current, next := l.StartOffset(), list[i+1].base; {
	case current < start || current >= next: // the log has been truncated, or a later trim has passed the whole segment
		return false, nil
	case l.mustKeepSegments():
		return false, fmt.Errorf("%w until the partition's missing records are restored or given up", ErrNotYet)
	case next > min(bound, l.HighWatermark()):
		return false, fmt.Errorf("%w until the records below offset %d are committed", ErrNotYet, next)
	}
	err = c.dropBelowStart(list[i], start, list[i+1].base)
	if errors.Is(err, errSegmentGone) || errors.Is(err, fs.ErrNotExist) || (err != nil && c.truncated()) {
		return false, nil
	}
	return err == nil, err
}

// dropBelowStart replaces s, which ends at the offset next, with a copy that lacks the records below start. The copy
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
	err = c.copyFromStart(out, s, start)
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

// copyFromStart appends the records of s from start on to out.
func (c *cleaner) copyFromStart(out *output, s *segment, start int64) error {
	// Of the batch that ends just below start the header stays, without which a truncation to the log start would go
	// back to the base of the segment.
	err := c.entries(s, start-1, func(b []byte) (bool, error) {
		if entryAt(b, 0).LastOffset >= start {
			return false, nil
		}
		return false, c.copyEntry(out, b, start)
	})
	// A trim is also the way to give up damaged records.
	if _, damaged := errors.AsType[*CorruptError](err); err != nil && !damaged {
		return err
	}
	return c.entries(s, start, func(b []byte) (bool, error) {
		err := c.copyEntry(out, b, start)
		start = 0 // only the first entry can have records below the start
		return true, err
	})
}

// copyEntry appends the entry b to out, without its records below an offset.
func (c *cleaner) copyEntry(out *output, b []byte, below int64) (err error) {
	if below > 0 {
		if b, _, err = batch.CutBelow(b, below); len(b) == 0 {
			return err
		}
	}
	out.buf = append(out.buf, b...)
	e := entryAt(b, 0)
	out.addToIndexes(out.end, &e)
	out.end += int64(e.Size)
	if len(out.buf) < len(c.buf) {
		return nil
	}
	return c.write(out)
}
