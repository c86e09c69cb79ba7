package sharefetch

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/diskturn"
)

// maxBatches limits the batch headers of one read, and with them the time for which it holds the share partition.
const maxBatches = 8192

// reader finds the boundaries of batches for one share partition. It reuses its buffers.
type reader struct {
	// batches and places describe the same batches, those of the last read.
	batches []sharepartition.Batch
	places  []place
	// delivered is the end of the records that were acquired so far. Few of those below it are available, so a read
	// does not count them.
	delivered int64
	// verified is the end of the batches that verifyRepeated has checked.
	verified int64
}

// place is a batch in its file.
type place struct {
	extent
	producer int64 // of a transaction, otherwise -1
}

// extent is a range of bytes in a file.
type extent struct {
	pos  int64
	size int
}

// read lists the batches from offset on, until they have the wanted number of records or exceed maxBytes. The first is
// listed whatever its size. The caller must release the slice, also after an error.
func (r *reader) read(l wholelog.Log, offset int64, limit log.ReadLimit, want int64, maxBytes int) (log.Slice, error) {
	missing := l.FirstMissing(offset)
	out, err := fetchFrom(l, log.FetchRequest{
		Offset: offset, Limit: limit, Aborted: limit == log.ToLastStable,
		Trim: func(slice log.Slice) (int, bool, error) { return r.list(slice, offset, missing, want, maxBytes) },
	})
	if out.Size > 0 {
		r.skipAborted(out.Aborted)
		return out.Slice, nil
	}
	r.batches, r.places = r.batches[:0], r.places[:0]
	if end := min(out.End, missing); err == nil && offset < end { // compaction has removed all records up to the end
		r.batches = append(r.batches, sharepartition.Batch{First: offset, Last: end - 1, Kind: sharepartition.Absent})
	}
	return out.Slice, err
}

// list sets the batches of read from a slice, up to the first missing offset. It is a log.FetchRequest.Trim.
func (r *reader) list(
	slice log.Slice, offset, missing, want int64, maxBytes int,
) (size int, transactional bool, _ error) {
	r.batches, r.places = r.batches[:0], r.places[:0]
	next := offset
	for h, err := range slice.Headers() {
		if err != nil && len(r.batches) == 0 {
			return 0, false, err
		}
		// Stopping at the first batch that is left, and not before it, spares the next read its search.
		full := want <= 0 || size+h.Size > maxBytes || len(r.batches) == maxBatches
		if err != nil || h.BaseOffset >= missing || full && len(r.batches) > 0 {
			break
		}
		b := batchOf(h, next)
		r.batches = append(r.batches, b)
		r.places = append(r.places, place{extent{h.Pos, h.Size}, h.TransactionalProducer})
		size += h.Size
		next, transactional = b.Last+1, transactional || h.TransactionalProducer >= 0
		if b.Kind != sharepartition.Skipped {
			want -= max(0, next-max(b.First, offset, r.delivered))
		}
	}
	return size, transactional, nil
}

// fetchFrom reads the batches of the segment that holds the offset, whatever their size. An empty slice without an
// error means that waiting for more is of use.
func fetchFrom(l wholelog.Log, r log.FetchRequest) (log.Fetched, error) {
	r.MaxBytes, r.MinOne = math.MaxInt, true
	out, err := l.Fetch(r)
	// An administrator can set the start offset of a group beyond the end of the log.
	beyondEnd := errors.Is(err, log.ErrOffsetOutOfRange) && r.Offset >= l.StartOffset()
	if out.Size == 0 && (err == nil || beyondEnd) {
		return out, l.Err()
	}
	return out, err
}

// batchOf returns the offsets of an entry that follows the offset before next.
func batchOf(h log.EntryHeader, next int64) sharepartition.Batch {
	b := sharepartition.Batch{First: h.BaseOffset, Last: h.LastOffset}
	switch {
	case wholelog.IsEmpty(h.Entry):
		b.Kind = sharepartition.Skipped
	case h.Control:
		b.Kind = sharepartition.Control
	case h.Magic < 2 && h.Codec != 0:
		// A compressed message set states only its last offset. Members acknowledge those that it lacks as gaps.
		b.First = next
	}
	return b
}

// skipAborted marks the batches of aborted transactions.
func (r *reader) skipAborted(aborted []log.AbortedTxn) {
	compare := func(a, b log.AbortedTxn) int {
		return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.LastOffset, b.LastOffset))
	}
	slices.SortFunc(aborted, compare)
	for i := range r.batches {
		b, producer := &r.batches[i], r.places[i].producer
		// Only the producer's next abort marker can end the transaction of this batch.
		at, _ := slices.BinarySearchFunc(aborted, log.AbortedTxn{ProducerID: producer, LastOffset: b.Last}, compare)
		if b.Kind == sharepartition.Data && at < len(aborted) &&
			aborted[at].ProducerID == producer && aborted[at].FirstOffset <= b.Last {
			b.Kind = sharepartition.Skipped
		}
	}
}

// keep returns those batches of the last read that hold acquired records. The result takes over the slice.
func (r *reader) keep(slice log.Slice, acquired []sharepartition.Acquired) records {
	r.delivered = max(r.delivered, acquired[len(acquired)-1].Last+1)
	kept := records{slice: slice}
	for i, b := range r.batches {
		for len(acquired) > 0 && acquired[0].Last < b.First {
			acquired = acquired[1:]
		}
		if len(acquired) == 0 {
			break
		}
		if acquired[0].First <= b.Last {
			kept.add(r.places[i].extent)
		}
	}
	return kept
}

// verifyRepeated checks the batches of the last read that are delivered again, each only once. A member cannot tell the
// broker that a wrong checksum made it fail.
func (r *reader) verifyRepeated(l wholelog.Log, acquired []sharepartition.Acquired) {
	last := int64(-1)
	for _, a := range acquired {
		if a.DeliveryCount > 1 {
			last = a.Last
		}
	}
	from, bytes := max(r.verified, acquired[0].First), 0
	for i := 0; i < len(r.batches) && r.batches[i].First <= last; i++ {
		if b := r.batches[i]; b.Last >= from {
			bytes, r.verified = bytes+r.places[i].size, b.Last+1
		}
	}
	if bytes > 0 {
		_ = l.Verify(from, bytes) // the log reports damage to the scrubber
	}
}

// records are the batches of one partition in a response: parts of a slice of the log.
type records struct {
	slice   log.Slice
	disk    *diskturn.Disk
	extents []extent
	size    int
}

func (r *records) add(e extent) {
	r.size += e.size
	if n := len(r.extents); n > 0 && r.extents[n-1].pos+int64(r.extents[n-1].size) == e.pos {
		r.extents[n-1].size += e.size
		return
	}
	r.extents = append(r.extents, e)
}
