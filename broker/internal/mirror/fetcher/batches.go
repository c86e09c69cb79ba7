package fetcher

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"gregor/log/batch"
)

// maxOffset leaves room for more records than can ever be written. Offsets lie outside a batch's checksum.
const maxOffset = 1 << 62

// keepOrCopyAgain is what an operator can do about a topic that no longer continues its copy.
const keepOrCopyAgain = "keep this copy with gregor mirror failover, or delete the topic here to copy it again"

// run is the whole batches of a response from the fetch offset on. Their checksums are not verified yet.
type run struct {
	batches   []byte
	first     batch.Entry
	timestamp int64 // of the last batch
	compacted bool  // some offsets may have no record
	oldFormat bool  // some are messages of format 0 or 1
}

func (r *run) empty() bool { return len(r.batches) == 0 }

func readRun(records []byte, from int64) (r run, err error) {
	for size := 0; size < len(records); {
		e, err := batch.ReadEntry(records[size:])
		switch {
		case errors.Is(err, batch.ErrShort), err == nil && e.Size > len(records)-size:
			return r, nil
		case err != nil || e.LastOffset > maxOffset:
			if size > 0 {
				return r, nil // the next fetch begins with it
			}
			return r, damaged(from, cmp.Or(err, batch.ErrCorrupt))
		case size == 0 && e.LastOffset < from:
			records = records[e.Size:]
			continue
		case size == 0:
			r.first = e
		}
		if e.Magic == 2 {
			h, _ := batch.ReadHeader(records[size:]) // ReadEntry has checked it
			r.compacted = r.compacted || h.Count <= h.LastDelta
		} else {
			r.oldFormat = true
		}
		r.compacted = r.compacted || e.BaseOffset > from
		size, from = size+e.Size, e.LastOffset+1
		r.batches, r.timestamp = records[:size], e.MaxTimestamp
	}
	return r, nil
}

func damaged(offset int64, err error) error {
	return fmt.Errorf("the source's batch at offset %d is damaged: %w", offset, err)
}

func diverged(offset int64) error {
	return failf("the source has other records than this copy at offset %d, so it was truncated or created again; %s",
		offset, keepOrCopyAgain)
}

// compare checks the last local batch against the first that the source has from its last offset on.
func (c *cursor) compare(fetched run) error {
	theirs := fetched.batches[:fetched.first.Size]
	if err := batch.Verify(theirs); err != nil {
		return damaged(c.At.Offset, err)
	}
	ours, err := c.writer.LastBatch()
	if ours == nil {
		return err
	}
	last, _ := batch.ReadEntry(ours) // the log has verified it
	if last.BaseOffset == fetched.first.BaseOffset && bytes.Equal(ours[batch.MagicPos:], theirs[batch.MagicPos:]) {
		return nil
	}
	return compareRecords(ours, theirs)
}

// compareRecords compares the offsets that two batches have in common. Compaction on either side may have removed any
// record, so one that is missing proves nothing.
func compareRecords(ours, theirs []byte) error {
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
			return diverged(x.Offset)
		default:
			more = a.Next(&x)
		}
	}
	if err := cmp.Or(a.Err(), b.Err()); err != nil {
		return fmt.Errorf("cannot compare the last batch with the source's: %w", err)
	}
	return nil
}

func sameRecord(x, y *batch.Record) bool {
	sameHeader := func(a, b batch.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	return x.Timestamp == y.Timestamp && bytes.Equal(x.Key, y.Key) && bytes.Equal(x.Value, y.Value) &&
		(x.Value == nil) == (y.Value == nil) && x.Headers.Len() == y.Headers.Len() &&
		slices.EqualFunc(slices.Collect(x.Headers.All()), slices.Collect(y.Headers.All()), sameHeader)
}
