package committed

import (
	"cmp"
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

	// The transactions of the window, looked up when its first transactional batch is taken.
	decided bool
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

func (w *window) take(last bool) (e entry) {
	if n := len(w.entries) - 1; last {
		e, w.entries = w.entries[n], w.entries[:n]
	} else {
		e, w.entries = w.entries[0], w.entries[1:]
	}
	return e
}

// loadFirst loads the first batches of rest. If there are none, it empties rest.
func (w *window) loadFirst(l Log, rest *Span) error {
	w.reach = min(max(w.reach*growth, firstWindow), maxWindow)
	slice, err := l.Read(rest.From, int(w.reach), log.ToHighWatermark, true)
	if err != nil {
		return err
	}
	defer slice.Release()
	if slice.Size == 0 {
		if err := l.CheckOffsets(rest.From, rest.To); err != nil {
			return err
		}
		rest.From = rest.To
		return nil
	}
	return w.load(l, &slice, Span{rest.From, rest.From + 1})
}

// loadLast loads the last batches of rest, which lies in one segment, or else shortens rest by offsets that have none.
// A log can only be searched by offset, so it estimates from the previous window how many offsets fit.
func (w *window) loadLast(l Log, rest *Span) error {
	for {
		if rest.From = min(max(rest.From, l.StartOffset()), rest.To); rest.Len() == 0 {
			return nil
		}
		offsets := min(max(w.reach, 1), rest.Len())
		slice, floor, err := between(l, rest.To-offsets, rest.To)
		if errors.Is(err, log.ErrOffsetOutOfRange) && l.StartOffset() > rest.From {
			continue
		}
		if err != nil {
			return err
		}
		offsets = rest.To - floor
		// Aiming below the limit leaves room for batches that differ in size.
		scale := min(growth, 0.75*maxWindow/float64(max(slice.Size, 1)))
		if w.reach = int64(min(scale*float64(offsets), math.MaxInt32)); slice.Size > max(maxWindow, slice.FirstBatch) {
			slice.Release()
			continue
		}
		w.floor = floor
		if slice.Size == 0 {
			if err := l.CheckOffsets(floor, rest.To); err != nil {
				return err
			}
			rest.To = w.floor
			return nil
		}
		defer slice.Release()
		return w.load(l, &slice, Span{floor, rest.To})
	}
}

// between returns the batches from the one that holds floor to the one that holds to-1. floor is from, or higher if
// the batches would not be in one file, as those of a remote segment need not be.
func between(l Log, from, to int64) (_ log.Slice, floor int64, _ error) {
	last, err := l.Read(to-1, 0, log.ToHighWatermark, true)
	if err != nil || from == to-1 {
		return last, from, err
	}
	if _, remote := last.File.(wholelog.Chunk); remote {
		return withinChunk(l, last, from, to)
	}
	defer last.Release()
	slice, err := l.Read(from, math.MaxInt, log.ToHighWatermark, true)
	if _, remote := slice.File.(wholelog.Chunk); remote { // the segment has just left the disk, or ends with a gap
		slice.Release()
		return between(l, to-1, to)
	}
	// After a gap that compaction has left at the end of a segment, last is in a later file.
	if err == nil && slice.Size > 0 && slice.File == last.File {
		slice.Size = int(last.Pos-slice.Pos) + last.Size
	}
	return slice, from, err
}

// withinChunk is between for a last batch that is remote. It takes over that slice.
func withinChunk(l Log, last log.Slice, from, to int64) (_ log.Slice, floor int64, _ error) {
	first, _ := last.File.(wholelog.Chunk).OffsetAfter(0)
	floor = min(max(from, first), to-1)
	slice, err := l.Read(floor, math.MaxInt, log.ToHighWatermark, true)
	if err != nil || slice.File != last.File {
		slice.Release()
		return last, to - 1, nil
	}
	slice.Size = int(last.Pos-slice.Pos) + last.Size
	last.Release()
	return slice, floor, nil
}

// load fills the window from a slice that was read for the wanted offsets. Batches that cover those without a gap
// confirm each other's offsets. Anything else may be compaction or damage, which the log tells apart.
func (w *window) load(l Log, slice *log.Slice, wanted Span) error {
	if err := w.fill(slice); err != nil {
		_ = l.Verify(wanted.From, slice.Size) // reports the damage
		return err
	}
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
func (w *window) fill(slice *log.Slice) error {
	w.all, w.entries, w.decided = w.all[:0], nil, false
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
		var e entry
		if err == nil {
			e, err = parse(data[:size])
		}
		if err != nil {
			return fmt.Errorf("a batch at or after offset %d cannot be read: %w", slice.Offset, err)
		}
		w.all, data = append(w.all, e), data[size:]
	}
	if len(w.all) == 0 {
		return fmt.Errorf("the batch at offset %d cannot be read: %w", slice.Offset, batch.ErrShort)
	}
	w.entries = w.all
	return nil
}

func parse(stored []byte) (entry, error) {
	head, err := batch.ReadEntry(stored)
	e := entry{Entry: head, stored: stored, producer: -1}
	if err != nil || head.Magic < 2 {
		return e, err
	}
	header, err := batch.ReadHeader(stored)
	if e.control = header.Control(); header.Transactional() && !e.control {
		e.producer = header.ProducerID
	}
	return e, err
}

// outcome returns what became of the transaction of one of the window's batches.
func (w *window) outcome(l Log, e entry) (Outcome, error) {
	if e.producer < 0 {
		return NoTransaction, nil
	}
	if !w.decided {
		w.stable = l.LastStable() // first, so that the list is complete below it
		aborted, err := l.AbortedIn(w.all[0].BaseOffset, w.all[len(w.all)-1].LastOffset+1)
		if err != nil {
			return "", err
		}
		slices.SortFunc(aborted, compareMarkers)
		w.aborted, w.decided = aborted, true
	}
	i, _ := slices.BinarySearchFunc(w.aborted, log.AbortedTxn{ProducerID: e.producer, LastOffset: e.BaseOffset},
		compareMarkers)
	switch {
	case i < len(w.aborted) && w.aborted[i].ProducerID == e.producer && w.aborted[i].FirstOffset <= e.LastOffset:
		return Aborted, nil
	case e.BaseOffset >= w.stable:
		return Pending, nil
	}
	return Committed, nil
}

func compareMarkers(a, b log.AbortedTxn) int {
	return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.LastOffset, b.LastOffset))
}
