package reader

import (
	"time"

	"gregor/broker/internal/replication/replica"
)

// indexesAhead is for how many segments beyond the window the index is loaded, which takes two requests in a row.
const indexesAhead = 2

// window is what is left of one consumer's read-ahead. Nothing is kept for a consumer between its reads: each chunk
// that is read ahead names the one before it, and whoever reads such a chunk counts as reading in order.
type window struct {
	chunks   int
	bytes    int64
	previous key
}

func (w *window) take(size int64) bool {
	w.chunks, w.bytes = w.chunks-1, w.bytes-size
	return w.chunks >= 0 && w.bytes >= 0
}

// browse notes a read of single records.
func (r *Reader) browse(c *chunk) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.state == awaited {
		c.state = popular
	}
}

// consume notes a consumer's read of a chunk, and starts to load what follows it.
func (r *Reader) consume(p *replica.Partition, s segment, c *chunk, localStart int64, finished bool) {
	r.mu.Lock()
	if before := r.cache.chunks[c.previous]; before != nil && before.state == inUse && c.state != inUse {
		r.cache.finish(before, r.space.capacity())
	}
	if c.state = inUse; finished {
		r.cache.finish(c, r.space.capacity())
	}
	// The consumers share half of the cache. One that has just arrived may want no more than a record.
	share := 2 * max(r.cache.consumers, 1)
	w := window{chunks: 1, bytes: r.space.capacity() / int64(share), previous: c.key}
	var indexes int
	if c.previous != (key{}) {
		w.chunks, indexes = min(2*r.threads(), r.cache.maxFiles/share), indexesAhead
	}
	more := r.readAhead(s, c.next, &w)
	r.mu.Unlock()

	for s.End < localStart && (more || indexes > 0) {
		next, found, _ := r.config.Segments.Find(p, s.End)
		if !found {
			return
		}
		if !more {
			w.chunks, indexes = 0, indexes-1
		}
		r.mu.Lock()
		more = r.readAhead(named(p, next), s.End, &w)
		r.mu.Unlock()
		s = named(p, next)
	}
}

// readAhead starts the loads of a segment from an offset on, and reports whether the window reaches beyond it.
func (r *Reader) readAhead(s segment, offset int64, w *window) bool {
	x, ok := r.indexes.Get(key{id: s.ID, kind: indexKind})
	if !ok {
		l, rest := r.indexLoad(s), *w
		l.then = func() { r.readAhead(s, offset, &rest) }
		w.chunks -= int(s.Size / r.space.chunkBytes())
		return r.startAhead(l) && w.take(s.Size)
	}
	now := time.Now()
	for i := x.find(offset); x.borders[i].pos < s.Size; i++ {
		if !w.take(x.loadSize(i)) {
			return false
		}
		k := key{s.ID, chunkKind, x.borders[i].pos}
		if c := r.cache.chunks[k]; c != nil {
			c.state, c.used, c.previous = max(c.state, readAhead), now, w.previous
		} else if r.loads.all[k] != nil || r.startAhead(r.chunkLoad(x, i)) {
			r.loads.all[k].previous = w.previous
		} else {
			return false
		}
		w.previous = k
	}
	return true
}
