package timetable

import "slices"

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
	for i, child := 0, 1; child < n; i, child = child, 2*child+1 {
		if child+1 < n && h[child+1].before(h[child].Key) {
			child++
		}
		if !h[child].before(h[i].Key) {
			break
		}
		h[i], h[child] = h[child], h[i]
	}
	if w.heap = h[:n]; n == 0 {
		w.heap = nil
	}
	w.bytes -= first.size()
	return first
}

// keep passes the entries to wanted in order, and drops those that it reports false for. A sorted slice is a heap.
func (w *window) keep(wanted func(Entry) bool) {
	slices.SortFunc(w.heap, compareEntries)
	w.heap = slices.DeleteFunc(w.heap, func(e Entry) bool {
		if wanted(e) {
			return false
		}
		w.bytes -= e.size()
		return true
	})
}
