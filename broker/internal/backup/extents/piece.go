package extents

import (
	"errors"
	"fmt"
	"io"
	"math"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskturn"
)

// maxExtentBytes bounds what a failed upload wastes, and what is kept below a log start. A single batch may exceed it.
const maxExtentBytes = 64 << 20

// firstExtent returns the span and size of an extent for the beginning of s. Both ends are ends of batches.
func firstExtent(l *log.Log, s Span) (Extent, error) {
	size, err := measure(l, s)
	for reach := (s.To - s.From) / 2; err == nil && size > maxExtentBytes; reach /= 2 {
		var middle batch.Entry
		if middle, _, err = batchAt(l, s.From+reach); err != nil {
			break
		}
		if middle.Size > 0 {
			s.To = min(s.To, middle.LastOffset+1)
		}
		size, err = measure(l, s)
		if reach == 0 {
			break
		}
	}
	return Extent{Span: s, Size: int32(size)}, err
}

// leaveOutTrimmed takes the records below the span out of the size of p. The log erases them only a while after a trim,
// and a pack that kept them would pass for one without deleted records.
func (p *piece) leaveOutTrimmed() error {
	l := p.of.Log
	if mayBeCut, err := l.MayBeCut(p.From); !mayBeCut {
		return err
	}
	first, err := l.Fetch(log.FetchRequest{Offset: p.From, Limit: log.ToHighWatermark, MinOne: true})
	if err != nil {
		return err
	}
	stored, err := first.Detach()
	if err != nil {
		return err
	}
	kept, cuts, _ := batch.CutBelow(stored, p.From) // a batch that cannot be decoded is stored as it is
	if cuts {
		p.cuts = true
		p.Size -= int32(len(stored) - len(kept))
	}
	return nil
}

// measure returns the size of the batches of a span. It stops counting above maxExtentBytes.
func measure(l *log.Log, s Span) (size int64, err error) {
	for s.From < s.To && size <= maxExtentBytes && err == nil {
		var more int64
		more, s.From, err = measureSegment(l, s)
		size += more
	}
	return size, err
}

// measureSegment returns the size of the batches of a span that are in one segment, and where the rest begins.
func measureSegment(l *log.Log, s Span) (size, next int64, err error) {
	first, err := l.Fetch(log.FetchRequest{
		Offset: s.From, MaxBytes: math.MaxInt, Limit: log.ToHighWatermark, MinOne: true,
	})
	defer first.Release()
	if err != nil || first.Size == 0 {
		return 0, s.To, err
	}
	// This comes second, so that it sees all that first has.
	after, err := l.Fetch(log.FetchRequest{Offset: s.To, Limit: log.ToHighWatermark, MinOne: true, Unverified: true})
	defer after.Release()
	if err != nil || after.Segment() == first.Segment() {
		return after.Pos - first.Pos, s.To, err
	}
	if first.Older {
		for _, segment := range l.SegmentIDs() {
			if segment.Base() > first.Offset {
				return int64(first.Size), segment.Base(), nil
			}
		}
	}
	return int64(first.Size), s.To, nil
}

// batchAt describes the committed batch that holds an offset, or else the next one. Without one, the size is 0.
func batchAt(l *log.Log, offset int64) (batch.Entry, BatchID, error) {
	slice, err := l.Fetch(log.FetchRequest{Offset: offset, MaxBytes: batch.EntryHeaderSize, Limit: log.ToHighWatermark})
	if err != nil {
		return batch.Entry{}, BatchID{}, err
	}
	header, err := slice.Detach()
	if err != nil || header == nil {
		return batch.Entry{}, BatchID{}, err
	}
	entry, err := batch.ReadEntry(header)
	return entry, idOf(entry, header), err
}

// EndsWith reports whether the part of a log below an offset ends with a batch.
func EndsWith(l *log.Log, end int64, want BatchID) (bool, error) {
	entry, found, err := batchAt(l, end-1)
	if err != nil || entry.LastOffset == end-1 && found == want {
		return err == nil, err
	}
	if entry.LastOffset == end-1 && found.LeaderEpoch == want.LeaderEpoch {
		if mayBeCut, err := l.MayBeCut(end - 1); mayBeCut || err != nil {
			return mayBeCut, err
		}
	}
	epoch, epochEnd, _ := l.EpochEnd(want.LeaderEpoch)
	return l.CleanBelow() >= end && epoch == want.LeaderEpoch && epochEnd >= end, nil
}

func idOf(e batch.Entry, stored []byte) BatchID {
	return BatchID{e.LeaderEpoch, checksum(0, stored[:min(e.Size, batch.EntryHeaderSize)])}
}

// piece is an extent that has been measured, and is completed by its upload.
type piece struct {
	Extent
	of     *Copy
	cuts   bool // its first batch has records below the span, which are left out
	sparse bool
	stored bool
	err    error
}

// packReader is the body of a pack. It verifies each batch before it returns any byte of it. If one of several logs
// fails, zeros take its place, so that the others are stored.
type packReader struct {
	pieces   []*piece // the current one first
	shared   bool
	progress func() // may be nil

	sent    int   // bytes of the current piece
	next    int64 // its next offset
	slice   log.Slice
	entries log.Entries
	unsent  []byte // of the current batch
}

func (r *packReader) Read(out []byte) (n int, err error) {
	if len(r.pieces) == 0 {
		return 0, io.EOF
	}
	p := r.pieces[0]
	if len(r.unsent) == 0 && p.err == nil {
		r.unsent, p.err = r.nextBatch(p)
		if r.progress != nil {
			r.progress()
		}
	}
	switch {
	case p.err == nil:
		n = copy(out, r.unsent)
		r.unsent = r.unsent[n:]
	case r.shared:
		n = min(len(out), int(p.Size)-r.sent)
		clear(out[:n])
	default:
		return 0, p.err
	}
	r.sent += n
	if r.sent == int(p.Size) {
		r.endPiece(p)
	}
	return n, nil
}

func (r *packReader) endPiece(p *piece) {
	r.slice.Release()
	if p.err == nil && r.next < p.To {
		p.sparse = true
		p.err = checkEmpty(p.of.Log, Span{r.next, p.To})
	}
	r.pieces, r.sent = r.pieces[1:], 0
}

// checkEmpty confirms that a span has no batches, and that damage is not the reason.
func checkEmpty(l *log.Log, s Span) error {
	size, err := measure(l, s)
	if err == nil && size > 0 {
		err = log.ErrSegmentChanged
	}
	return errors.Join(err, l.CheckOffsets(s.From, s.To))
}

func (r *packReader) nextBatch(p *piece) ([]byte, error) {
	if r.sent == 0 {
		r.next = p.From
	}
	l := p.of.Log
	stored, err := r.nextEntry(l, int(p.Size)-r.sent)
	if err != nil {
		return nil, err
	}
	e, err := batch.ReadEntry(stored)
	if err == nil {
		err = batch.Verify(stored)
	}
	if err != nil {
		_ = l.Verify(r.next, 1) // has the damage repaired
		return nil, fmt.Errorf("offset %d: %w", r.next, err)
	}
	if r.sent == 0 && p.cuts {
		if stored, _, err = batch.CutBelow(stored, p.From); err != nil {
			return nil, fmt.Errorf("offset %d: %w", r.next, err)
		}
		e.Size = len(stored)
	}
	if e.LastOffset >= p.To || r.sent+e.Size > int(p.Size) {
		return nil, log.ErrSegmentChanged
	}
	p.sparse = p.sparse || e.BaseOffset > r.next || LacksRecords(e, stored)
	p.Checksum, p.Last = checksum(p.Checksum, stored), idOf(e, stored)
	r.next = e.LastOffset + 1
	return stored, nil
}

// nextEntry gives Log.Fetch a size, because that then checks the offsets of all batches.
func (r *packReader) nextEntry(l *log.Log, left int) (stored []byte, err error) {
	if r.slice.Size > 0 {
		if stored, err = r.entries.Next(); err != io.EOF {
			return stored, err
		}
		r.slice.Release()
	}
	reader := diskturn.Reader{Work: diskturn.RemoteStore}
	read, err := l.Fetch(log.FetchRequest{
		Offset: r.next, MaxBytes: left, Limit: log.ToHighWatermark, MinOne: true, InTurn: true, Reader: reader,
	})
	r.slice = read.Slice
	if err != nil {
		return nil, err
	}
	r.entries.Reset(&r.slice, 0)
	if stored, err = r.entries.Next(); err == io.EOF {
		err = log.ErrSegmentChanged
	}
	return stored, err
}

// LacksRecords reports whether compaction or a trim has removed records from a batch.
func LacksRecords(e batch.Entry, stored []byte) bool {
	if e.Magic < 2 {
		return false
	}
	h, _ := batch.ReadHeader(stored) // as ReadEntry has
	return h.Count <= h.LastDelta
}
