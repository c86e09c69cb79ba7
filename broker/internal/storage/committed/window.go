package committed

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

// Windows start small, because most readers want only a few records, and grow to a size that fits the CPU's cache.
const (
	firstWindow = 16 << 10
	maxWindow   = 256 << 10
	growth      = 8
)

// entry is a batch of any format.
type entry struct {
	batch.Entry
	stored   []byte
	producer int64 // of a transaction; otherwise -1
	control  bool
}

// window holds consecutive batches of one segment in memory, so that they can be taken from either end.
type window struct {
	buffer  []byte
	all     []entry
	entries []entry // the part of all that has not been taken
	// reach is the size of the next window: in bytes when reading forward, and in offsets when reading backward.
	reach int64
	// floor is the offset from which a window that was loaded backward has all batches.
	floor int64

	// The state of the transactions when the window was read.
	stable  int64
	aborted []log.AbortedTxn // by producer id and offset
}

func (w *window) reset() { w.entries, w.reach = nil, 0 }

func (w *window) release() {
	w.entries, w.aborted = nil, nil
	if cap(w.buffer) > maxWindow {
		w.buffer, w.all = nil, nil
	}
}

func (w *window) take(last bool) (e *entry) {
	if n := len(w.entries) - 1; last {
		e, w.entries = &w.entries[n], w.entries[:n]
	} else {
		e, w.entries = &w.entries[0], w.entries[1:]
	}
	return e
}

// loadFirst loads the first batches of rest. If there are none, it empties rest.
func (w *window) loadFirst(l Log, rest *Span) error {
	w.reach = min(max(w.reach*growth, firstWindow), maxWindow)
	if err := w.read(l, rest.From, int(w.reach), func(s log.Slice) int { return s.Size }); err != nil {
		return err
	}
	if len(w.all) > 0 {
		return w.confirm(l, Span{rest.From, rest.From + 1})
	}
	if err := l.CheckOffsets(rest.From, rest.To); err != nil {
		return err
	}
	rest.From = rest.To
	return nil
}

// loadLast loads the last batches of rest, which lies in one segment, or else shortens rest by offsets that have none.
// A log can only be searched by offset, so it estimates from the previous window how many offsets fit.
func (w *window) loadLast(l Log, rest *Span) error {
	for {
		if rest.From = min(max(rest.From, l.StartOffset()), rest.To); rest.Len() == 0 {
			return nil
		}
		offsets := min(max(w.reach, 1), rest.Len())
		size, floor, err := w.readBetween(l, rest.To-offsets, rest.To)
		if errors.Is(err, log.ErrOffsetOutOfRange) && l.StartOffset() > rest.From {
			continue
		}
		if err != nil {
			return err
		}
		// Aiming below the limit leaves room for batches that differ in size.
		scale := min(growth, 0.75*maxWindow/float64(max(size, 1)))
		w.reach = int64(min(scale*float64(rest.To-floor), math.MaxInt32))
		w.floor = floor
		switch {
		case len(w.all) > 0:
			return w.confirm(l, Span{floor, rest.To})
		case size > 0:
			continue // too large for a window
		}
		if err := l.CheckOffsets(floor, rest.To); err != nil {
			return err
		}
		rest.To = floor
		return nil
	}
}

// readBetween reads the batches from the one that holds floor to the one that holds to-1, and returns their size. The
// window stays empty if they do not fit. floor is from, or higher if the batches would not be in one file, as those of
// a remote segment need not be.
func (w *window) readBetween(l Log, from, to int64) (size int, floor int64, err error) {
	if from == to-1 {
		err = w.read(l, from, 0, func(s log.Slice) int {
			size = s.Size
			return size
		})
		return size, from, err
	}
	last, err := l.Fetch(log.FetchRequest{Offset: to - 1, Limit: log.ToHighWatermark, MinOne: true, Unverified: true})
	if err != nil {
		return 0, from, err
	}
	defer last.Release()
	chunk, lastIsRemote := last.File.(wholelog.Chunk)
	if lastIsRemote {
		first, _ := chunk.OffsetAfter(0)
		from = min(max(from, first), to-1)
	}
	apart := false // the batches are in more than one chunk, or their segment has just left the disk
	err = w.read(l, from, math.MaxInt, func(s log.Slice) int {
		_, remote := s.File.(wholelog.Chunk)
		// Each read may wrap a local file anew, so only its segment identifies it.
		together := s.Segment() == last.Segment()
		if remote || lastIsRemote {
			together = s.File == last.File
			apart = !together
		}
		size = s.Size
		// After a gap that compaction has left at the end of a segment, last is in a later file.
		if together {
			size = int(last.Pos-s.Pos) + last.Size
		}
		if apart || size > max(maxWindow, s.FirstBatch) {
			return 0
		}
		return size
	})
	if err == nil && apart {
		return w.readBetween(l, to-1, to)
	}
	return size, from, err
}

// read fills the window from offset on, with as many bytes of the slice as sizeOf returns, and with the state of their
// transactions at the same moment.
func (w *window) read(l Log, offset int64, maxBytes int, sizeOf func(log.Slice) int) error {
	fill := func(slice log.Slice) (size int, transactional bool, err error) {
		slice.Size = sizeOf(slice)
		if slice.Size == 0 {
			return 0, false, nil
		}
		if err := w.fill(slice); err != nil {
			_ = l.Verify(offset, slice.Size) // reports the damage
			return 0, false, err
		}
		return slice.Size, w.isTransactional(), nil
	}
	out, err := l.Fetch(log.FetchRequest{
		Offset: offset, MaxBytes: maxBytes, Limit: log.ToHighWatermark, MinOne: true, Aborted: true, Trim: fill,
		Unverified: true, // Reader verifies the batches that it reaches
	})
	defer out.Release()
	if out.Size == 0 {
		w.all = w.all[:0]
	}
	slices.SortFunc(out.Aborted, compareMarkers)
	w.entries, w.stable, w.aborted = w.all, out.LastStable, out.Aborted
	return err
}

// confirm checks a window that was read for the wanted offsets. Batches that cover those without a gap confirm each
// other's offsets. Anything else may be compaction or damage, which the log tells apart.
func (w *window) confirm(l Log, wanted Span) error {
	next := w.all[0].BaseOffset
	confirmed := next == wanted.From || next < wanted.From && len(w.all) > 1
	for i := range w.all {
		confirmed = confirmed && w.all[i].BaseOffset == next
		next = max(next, w.all[i].LastOffset+1)
	}
	if confirmed && next >= wanted.To {
		return nil
	}
	return l.CheckOffsets(wanted.From, max(next, wanted.To))
}

// fill reads the whole batches of a slice.
func (w *window) fill(slice log.Slice) error {
	w.all = w.all[:0]
	if cap(w.buffer) < slice.Size {
		w.buffer = make([]byte, max(slice.Size, min(2*slice.Size, maxWindow)))
	}
	data := w.buffer[:slice.Size]
	if n, err := slice.File.ReadAt(data, slice.Pos); n < len(data) {
		return fmt.Errorf("reading from offset %d: %w", slice.Offset, err)
	}
	for len(data) >= batch.MinEntrySize {
		size, err := batch.EntrySize(data)
		if err == nil && size > len(data) {
			break
		}
		if err == nil {
			w.all = append(w.all, entry{stored: data[:size], producer: -1})
			err = w.all[len(w.all)-1].parse()
		}
		if err != nil {
			return fmt.Errorf("a batch at or after offset %d cannot be read: %w", slice.Offset, err)
		}
		data = data[size:]
	}
	if len(w.all) == 0 {
		return fmt.Errorf("the batch at offset %d cannot be read: %w", slice.Offset, batch.ErrShort)
	}
	return nil
}

// parse reads the header. It works in place, because with one record in each batch the copies would cost more.
func (e *entry) parse() (err error) {
	e.Entry, err = batch.ReadEntry(e.stored)
	if err != nil || e.Magic < 2 {
		return err
	}
	if binary.BigEndian.Uint16(e.stored[batch.AttributesPos:])&(batch.AttrTransactional|batch.AttrControl) == 0 {
		return nil
	}
	header, err := batch.ReadHeader(e.stored)
	if e.control = header.Control(); header.Transactional() && !e.control {
		e.producer = header.ProducerID
	}
	return err
}

func (w *window) isTransactional() bool {
	for i := range w.all {
		if w.all[i].producer >= 0 {
			return true
		}
	}
	return false
}

// outcome returns what became of the transaction of one of the window's batches.
func (w *window) outcome(e *entry) Outcome {
	if e.producer < 0 {
		return NoTransaction
	}
	i, _ := slices.BinarySearchFunc(w.aborted, log.AbortedTxn{ProducerID: e.producer, LastOffset: e.BaseOffset},
		compareMarkers)
	switch {
	case i < len(w.aborted) && w.aborted[i].ProducerID == e.producer && w.aborted[i].FirstOffset <= e.LastOffset:
		return Aborted
	case e.BaseOffset >= w.stable:
		return Pending
	}
	return Committed
}

func compareMarkers(a, b log.AbortedTxn) int {
	return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.LastOffset, b.LastOffset))
}
