package timetable

import (
	"math/rand/v2"
	"slices"
)

// Entry is a record that is held in memory.
type Entry struct {
	Key
	Payload []byte
}

// entrySize is the memory that an Entry takes without its payload, with some room for the growth of the heap.
const entrySize = 48

func (e Entry) size() int { return entrySize + cap(e.Payload) }

func compareEntries(a, b Entry) int { return a.compare(b.Key) }

// window holds the records that are due next, in a binary heap. Package container/heap would allocate for each.
type window struct {
	heap  []Entry
	bytes int
}

// first returns the earliest key, or never.
func (w *window) first() Key {
	if len(w.heap) == 0 {
		return never()
	}
	return w.heap[0].Key
}

func (w *window) push(e Entry) {
	w.bytes += e.size()
	w.heap = append(w.heap, e)
	for h, i := w.heap, len(w.heap)-1; i > 0 && h[i].before(h[(i-1)/2].Key); i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
}

func (w *window) pop() Entry {
	h, n := w.heap, len(w.heap)-1
	first := h[0]
	h[0], h[n] = h[n], Entry{}
	if w.heap = h[:n]; n == 0 {
		w.heap = nil
	}
	w.sink(0)
	w.bytes -= first.size()
	return first
}

func (w *window) sink(i int) {
	h := w.heap
	for child := 2*i + 1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && h[child+1].before(h[child].Key) {
			child++
		}
		if !h[child].before(h[i].Key) {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}

// restore makes a heap of entries in any order.
func (w *window) restore(entries []Entry) {
	w.heap, w.bytes = entries, 0
	for i, e := range slices.Backward(entries) {
		w.bytes += e.size()
		w.sink(i)
	}
}

// dropBelow drops the entries below an offset.
func (w *window) dropBelow(offset int64) {
	w.restore(slices.DeleteFunc(w.heap, func(e Entry) bool { return e.Offset < offset }))
}

// shrink keeps the earliest entries, up to the one with which they exceed a size, and passes the others to evicted.
// It is a quickselect, because sorting would hold up the next round.
func (w *window) shrink(size int, evicted func(Key)) {
	h := w.heap
	kept, rest := 0, len(h) // the entries between these are undecided
	for kept < rest {
		pivot, bytes := partition(h[kept:rest])
		if pivot += kept; bytes <= size {
			kept, size = pivot+1, size-bytes-h[pivot].size()
		} else {
			rest = pivot
		}
	}
	for _, e := range h[kept:] {
		evicted(e.Key)
	}
	clear(h[kept:])
	w.restore(h[:kept])
}

// partition moves the entries that come before a random one in front of it. It returns their number and size.
func partition(h []Entry) (n, bytes int) {
	last, chosen := len(h)-1, rand.IntN(len(h))
	h[chosen], h[last] = h[last], h[chosen]
	for i := range last {
		if h[i].before(h[last].Key) {
			bytes += h[i].size()
			h[i], h[n] = h[n], h[i]
			n++
		}
	}
	h[n], h[last] = h[last], h[n]
	return n, bytes
}
