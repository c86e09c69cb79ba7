package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
)

var errWithinBatch = errors.New("the range to archive ends within a batch")

// Source is a log to archive from.
type Source struct {
	Origin
	Log *log.Log
	// Check is called before a copy counts as archived. An error discards the copy.
	Check func() error
	// Progress, if set, is called after each batch.
	Progress func()
	// Room, if set, is asked before records are written.
	Room diskroom.Claim
}

// copyTo writes the batches of r to out, and verifies their checksums. r must end between two batches. The aborted
// transactions are those with a batch in r, in the order of their markers.
func (src *Source) copyTo(ctx context.Context, out io.Writer, r Range) (Content, []log.AbortedTxn, error) {
	content := noContent()
	reader := diskturn.Reader{Work: diskturn.Archive}
	var entries log.Entries
	var aborted []log.AbortedTxn
	for next := r.From; next < r.Next; {
		read, err := src.Log.Fetch(log.FetchRequest{
			Offset: next, MaxBytes: math.MaxInt32, Limit: log.ToLastStable, MinOne: true, Aborted: true,
			Unverified: true, InTurn: true, Reader: reader,
		})
		if err != nil {
			return content, nil, err
		}
		if read.Size == 0 {
			if read.End >= r.Next {
				break // compaction has left nothing here, at a time when the topic was compacted
			}
			return content, nil, fmt.Errorf("offset %d is not below the last stable offset", next)
		}
		aborted = append(aborted, read.Aborted...)
		entries.Reset(&read.Slice, 0)
		next, err = src.copyEntries(ctx, out, &entries, Range{next, r.Next}, &content)
		read.Release()
		if err != nil {
			return content, nil, err
		}
	}
	// A transaction may span several reads, and the last read may go beyond the range.
	aborted = slices.DeleteFunc(aborted, func(t log.AbortedTxn) bool { return t.FirstOffset >= r.Next })
	slices.SortFunc(aborted, func(a, b log.AbortedTxn) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	return content, slices.Compact(aborted), nil
}

// copyEntries copies from one segment, and returns the offset to go on at.
func (src *Source) copyEntries(
	ctx context.Context, out io.Writer, entries *log.Entries, r Range, content *Content,
) (int64, error) {
	next := r.From
	for next < r.Next && ctx.Err() == nil {
		b, err := entries.Next()
		if err == io.EOF && next > r.From {
			break
		}
		var e batch.Entry
		if err == nil {
			e, err = verified(b)
		}
		if err == nil && e.BaseOffset >= r.Next {
			return r.Next, nil
		}
		if err == nil && e.LastOffset >= r.Next {
			err = errWithinBatch
		}
		if err == nil && content.Bytes == 0 {
			b, err = without(b, e, r.From)
		}
		if err != nil {
			return next, fmt.Errorf("reading offset %d of the log: %w", next, err)
		}
		if _, err := out.Write(b); err != nil {
			return next, err
		}
		content.add(b, e.MaxTimestamp)
		next = e.LastOffset + 1
		if src.Progress != nil {
			src.Progress()
		}
	}
	return next, ctx.Err()
}

func verified(b []byte) (batch.Entry, error) {
	if err := batch.Verify(b); err != nil {
		return batch.Entry{}, err
	}
	return batch.ReadEntry(b)
}

// without returns a batch without its records below from. DeleteRecords can end within a batch, and what it deleted
// must not reach the archive.
func without(b []byte, e batch.Entry, from int64) ([]byte, error) {
	if e.BaseOffset >= from && (e.Magic == 2 || e.Codec == batch.None) {
		return b, nil
	}
	var reader batch.Reader
	if err := reader.Reset(b, 0); err != nil {
		return nil, err
	}
	h := reader.Header()
	options := batch.Options{BaseOffset: from, LeaderEpoch: e.LeaderEpoch, Codec: e.Codec}
	if e.Magic == 2 && h.ProducerID >= 0 {
		sequence := batch.AddSequence(h.BaseSequence, int32(from-h.BaseOffset))
		options.Producer = &batch.Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch, Sequence: sequence}
		options.Transactional = h.Transactional()
	}
	var builder batch.Builder
	builder.Reset(options)
	cut := e.Magic == 2 // an older compressed set does not state its first offset
	for record := new(batch.Record); reader.Next(record); {
		if record.Offset < from {
			cut = true
		} else {
			builder.AppendRecord(record)
		}
	}
	switch {
	case reader.Err() != nil || !cut:
		return b, reader.Err()
	case builder.Len() == 0:
		h.BaseOffset, h.LastDelta = from, int32(e.LastOffset-from)
		return batch.AppendEmpty(nil, &h), nil
	}
	return builder.Finish(nil)
}
