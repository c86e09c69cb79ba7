package committed

import (
	"fmt"

	"gregor/log/batch"
)

// Outcome is what became of the transaction that a batch belongs to.
type Outcome string

// The outcomes. Only ReadUncommitted yields records that are Aborted or Pending.
const (
	NoTransaction Outcome = ""
	Committed     Outcome = "committed"
	Aborted       Outcome = "aborted"
	// Pending is at or above the last stable offset: this transaction or an earlier one is still open.
	Pending Outcome = "pending"
)

// Reader reads a span of a log batch by batch:
//
//	r.Forward(l, span, committed.ReadCommitted)
//	for r.NextBatch() {
//		for r.NextRecord(&record) { ... }
//	}
//	err := r.Err()
//
// The zero value is ready and can be reused. It is for one goroutine at a time.
type Reader struct {
	log       Log
	isolation Isolation
	backward  bool
	key       []byte // see SkipOtherKeys
	rest      Span   // the offsets that no batch has covered yet
	window    window
	bytes     int64
	err       error

	// The current batch.
	entry   *entry // in the window
	wanted  Span   // empty if the batch is hidden
	outcome Outcome
	started bool
	located int // the position in the batch behind the last field that Locate has found
	records batch.Reader
}

// Forward starts on the readable part of a span, with its oldest batch. If the log start is or moves above the next
// offset, the error is log.ErrOffsetOutOfRange.
func (r *Reader) Forward(l Log, s Span, i Isolation) { r.reset(l, s, i, false) }

// Backward starts on the readable part of a segment, with its newest batch. The records of each batch still come in
// the order of their offsets. It ends early if the log start moves into the segment.
func (r *Reader) Backward(l Log, s Segment, i Isolation) { r.reset(l, s.Span, i, true) }

func (r *Reader) reset(l Log, s Span, i Isolation, backward bool) {
	s.To = max(s.From, min(s.To, l.Readable(i.limit())))
	r.log, r.isolation, r.backward, r.rest = l, i, backward, s
	r.wanted, r.key, r.bytes, r.err = Span{}, nil, 0, nil
	r.window.reset()
}

// SkipOtherKeys lets NextRecord pass over records with another key where that is quicker, until the next Forward or
// Backward. The caller still has to compare keys. A nil key skips nothing.
func (r *Reader) SkipOtherKeys(key []byte) { r.key = key }

// NextBatch moves to the next batch, and reports false at the end or after an error. It also stops at markers and at
// hidden batches, which have no records, so that the caller can give up in a long run of them.
func (r *Reader) NextBatch() bool {
	r.wanted = Span{}
	for r.err == nil && len(r.window.entries) == 0 && r.rest.Len() > 0 {
		if r.backward {
			r.err = r.window.loadLast(r.log, &r.rest)
		} else {
			r.err = r.window.loadFirst(r.log, &r.rest)
		}
	}
	if r.err != nil || r.rest.Len() == 0 {
		return false
	}
	r.entry, r.started, r.located = r.window.take(r.backward), false, 0
	r.bytes += int64(r.entry.Size)
	if err := batch.Verify(r.entry.stored); err != nil {
		_ = r.log.Verify(r.entry.LastOffset, 1) // reports the damage
		r.fail(err)
		return false
	}
	r.outcome = r.window.outcome(r.entry)
	if !r.entry.control && (r.outcome != Aborted || r.isolation == ReadUncommitted) {
		r.wanted = r.rest
	}
	switch {
	case !r.backward:
		r.rest.From = min(r.entry.LastOffset+1, r.rest.To)
	case len(r.window.entries) == 0:
		r.lowerRest(min(r.entry.BaseOffset, r.window.floor))
	default:
		r.lowerRest(r.entry.BaseOffset)
	}
	return true
}

func (r *Reader) lowerRest(to int64) { r.rest.To = max(r.rest.From, min(r.rest.To, to)) }

// NextRecord reads the next record of the current batch, and reports false at its end or after an error. The slices of
// the record are valid until the next call of the Reader.
func (r *Reader) NextRecord(record *batch.Record) bool {
	if r.wanted.Len() == 0 || r.err != nil {
		return false
	}
	if !r.started {
		r.started = true
		_ = r.records.Reset(r.entry.stored, batch.DefaultMaxDecompressed) // its Err has the error
		r.records.SkipOtherKeys(r.key)
	}
	for r.records.Next(record) {
		if r.backward && record.Offset < r.rest.To {
			r.lowerRest(record.Offset) // only its first record tells where a compressed set of magic 0 or 1 begins
		}
		if record.Offset >= r.wanted.To {
			return false
		}
		if record.Offset >= r.wanted.From {
			return true
		}
	}
	if err := r.records.Err(); err != nil {
		r.fail(err)
	}
	return false
}

// Rewind makes NextRecord start again with the first record of the current batch.
func (r *Reader) Rewind() { r.started, r.located = false, 0 }

func (r *Reader) fail(err error) {
	r.err = fmt.Errorf("the batch that ends at offset %d cannot be read: %w", r.entry.LastOffset, err)
}

// Outcome returns what became of the current batch's transaction.
func (r *Reader) Outcome() Outcome { return r.outcome }

// Rest returns the offsets that remain once all records of the current batch have been read without an error.
func (r *Reader) Rest() Span { return r.rest }

// Bytes returns the stored size of the batches so far.
func (r *Reader) Bytes() int64 { return r.bytes }

// Err returns what ended the reading early, or nil.
func (r *Reader) Err() error { return r.err }

// Release lets go of the log and of large buffers. Call it before keeping a Reader for later.
func (r *Reader) Release() {
	r.log, r.key, r.entry, r.rest, r.wanted = nil, nil, nil, Span{}, Span{}
	r.records.Release()
	r.window.release()
}
