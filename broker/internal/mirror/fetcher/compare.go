package fetcher

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"gregor/log/batch"
)

// comparison is the search for the last record that both logs have. It begins with the last offset. Where compaction
// has left no common record, it goes on with ever longer ranges below.
type comparison struct {
	from, below int64
	matched     bool
}

func diverged(offset int64) error {
	return failf("the source has other records than this copy at offset %d, so it was truncated or created again; %s",
		offset, keepOrCopyAgain)
}

func (f *fetcher) compareRange(c *cursor, from, below int64) {
	c.comparison = comparison{from: from, below: below}
	f.seek(c, comparing, from)
}

// compare checks fetched batches against the local ones. It reports whether they end the comparison with a match, and
// otherwise moves the cursor.
func (f *fetcher) compare(c *cursor, batches []byte) (done bool, err error) {
	next := c.At.Offset
	for len(batches) > 0 && next < c.comparison.below {
		e, _ := batch.ReadEntry(batches) // readRun has checked it
		if err := c.compareBatch(batches[:e.Size], e, next); err != nil {
			return false, err
		}
		batches, next = batches[e.Size:], max(next, e.LastOffset+1)
	}
	switch {
	case next < c.comparison.below:
		f.seek(c, comparing, next)
	case c.comparison.matched && c.rejoin == nil:
		return true, nil
	default:
		return false, f.endRange(c)
	}
	return false, nil
}

// endRange is called when the source has no more records in the range that is being compared.
func (f *fetcher) endRange(c *cursor) error {
	if !c.comparison.matched && c.truncation != nil {
		return c.truncation
	}
	start, end := max(c.Log.LocalStart(), c.currentStatus().sourceStart), c.Log.EndOffset()
	if from := c.comparison.from; !c.comparison.matched && from > start {
		skips := c.Log.Skips()
		compared := max(skips.Count(from, end), 1)
		f.compareRange(c, max(start, skips.Move(from, -compared)), from)
	} else if c.rejoin != nil {
		c.rejoin.markers = nil
		f.seek(c, rejoining, c.rejoin.fork)
	} else {
		f.seek(c, copying, end)
	}
	return nil
}

// compareBatch compares a batch of the source with the local batches that share offsets with it.
func (c *cursor) compareBatch(theirs []byte, e batch.Entry, offset int64) error {
	if err := batch.Verify(theirs); err != nil {
		return damaged(offset, err)
	}
	if e.Magic == 2 { // a compressed set of an old format does not show its first offset
		offset = max(offset, e.BaseOffset)
	}
	for offset <= e.LastOffset {
		ours, err := c.writer.BatchAt(min(offset, c.Log.EndOffset()))
		if ours == nil {
			return err
		}
		local, _ := batch.ReadEntry(ours) // the log has verified it
		matched := local.BaseOffset == e.BaseOffset && bytes.Equal(ours[batch.MagicPos:], theirs[batch.MagicPos:])
		if !matched && c.standsIn(ours, theirs) {
			return nil
		}
		if isResetMarker(theirs) && !isResetMarker(ours) {
			return diverged(offset) // compaction keeps it, so this log has its own records above the source's fork
		}
		if !matched {
			if matched, err = compareRecords(ours, theirs); err != nil {
				return err
			}
		}
		if matched && e.LastOffset == c.Log.EndOffset()-1 {
			c.update(func(s *status) { s.lastBatch = sourceBatchOf(e) })
		}
		// Logs with different records can have skipped the same offsets, so the comparison goes further back if it can.
		if e.Magic == 2 && e.Size == batch.HeaderSize && e.MaxTimestamp < 0 && c.truncation == nil {
			matched = false
		}
		c.comparison.matched, offset = c.comparison.matched || matched, local.LastOffset+1
	}
	return nil
}

func isResetMarker(b []byte) bool {
	h, err := batch.ReadHeader(b)
	return err == nil && h.ProducerID == batch.ResetProducerID && h.Count > 0
}

// compareRecords compares the offsets that two batches have in common. Compaction on either side may have removed any
// record, so one that is missing proves nothing.
func compareRecords(ours, theirs []byte) (matched bool, _ error) {
	var a, b batch.Reader
	defer a.Release()
	defer b.Release()
	_, _ = a.Reset(ours, 0), b.Reset(theirs, 0) // Err has their errors
	var x, y batch.Record
	for more := a.Next(&x) && b.Next(&y); more; {
		switch {
		case x.Offset > y.Offset:
			more = b.Next(&y)
		case x.Offset == y.Offset && !sameRecord(&x, &y):
			return false, diverged(x.Offset)
		default:
			matched = matched || x.Offset == y.Offset
			more = a.Next(&x)
		}
	}
	if err := cmp.Or(a.Err(), b.Err()); err != nil {
		return false, fmt.Errorf("cannot compare a batch with the source's: %w", err)
	}
	return matched, nil
}

func sameRecord(x, y *batch.Record) bool {
	sameHeader := func(a, b batch.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	return x.Timestamp == y.Timestamp && bytes.Equal(x.Key, y.Key) && bytes.Equal(x.Value, y.Value) &&
		(x.Value == nil) == (y.Value == nil) && x.Headers.Len() == y.Headers.Len() &&
		slices.EqualFunc(slices.Collect(x.Headers.All()), slices.Collect(y.Headers.All()), sameHeader)
}
