package fetcher

import (
	"cmp"
	"errors"
	"fmt"

	"gregor/log/batch"
)

// maxOffset leaves room for more records than can ever be written. Offsets lie outside a batch's checksum.
const maxOffset = 1 << 62

// keepOrCopyAgain is what an operator can do about a topic that no longer continues its copy.
const keepOrCopyAgain = "fail the topic over to keep the readable records, or delete it here to copy it again"

// run is the whole batches of a response from the fetch offset on. Their checksums are not verified yet.
type run struct {
	batches   []byte
	first     batch.Entry
	last      sourceBatch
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
		r.last = sourceBatchOf(e)
	}
	return r, nil
}

func damaged(offset int64, err error) error {
	return fmt.Errorf("the source's batch at offset %d is damaged: %w", offset, err)
}
