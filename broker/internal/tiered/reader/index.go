package reader

import (
	"slices"
	"sort"

	"gregor/broker/internal/tiered/layout"
)

// index is what is kept of the indexes of a segment. Only its borders change, under Reader.mu.
type index struct {
	segment    segment
	manifest   *layout.Manifest
	chunkBytes int64
	// borders are where chunks begin, followed by the end of the segment.
	borders []border
	times   []timeEntry
	pages   []abortedPage
	// firstOpen is at most the first offset of any transaction that is open at the end of the segment.
	firstOpen int64
}

// border is the position of a batch. All batches before it end below offset.
//
// The offset index is only a hint. A border that comes from it is dropped unless its batch ends at offset, and where
// borders are missing they are found by loading one chunk after the other.
type border struct {
	offset, pos int64
	exact       bool  // it is the start of the segment or the end of a checked chunk
	batchSize   int32 // of its batch, if that has not fitted into a load
}

// timeEntry says that no record before the batch of offset is newer than timestamp.
type timeEntry struct{ timestamp, offset int64 }

// find returns the last border at which a search for offset can start.
func (x *index) find(offset int64) int {
	return max(sort.Search(len(x.borders), func(i int) bool { return x.borders[i].offset > offset })-1, 0)
}

// at returns the first border at or after a position.
func (x *index) at(pos int64) int {
	return sort.Search(len(x.borders), func(i int) bool { return x.borders[i].pos >= pos })
}

// loadSize returns how many bytes to load for the chunk at the i-th border.
func (x *index) loadSize(i int) int64 {
	size := x.borders[i+1].pos - x.borders[i].pos
	if size > 2*x.chunkBytes {
		size = x.chunkBytes
	}
	return max(size, int64(x.borders[i].batchSize))
}

// remove drops a border that the offset index has got wrong.
func (x *index) remove(pos int64) {
	if i := x.at(pos); x.borders[i].pos == pos && !x.borders[i].exact {
		x.borders = slices.Delete(x.borders, i, i+1)
	}
}

// learn makes the end of a chunk a border, and drops those that contradict it.
func (x *index) learn(c *chunk) {
	end := border{offset: c.next, pos: c.key.pos + c.length, exact: true}
	from, to := x.at(c.key.pos+1), x.at(end.pos+1)
	if known := x.borders[to-1]; known.pos == end.pos {
		end.batchSize = known.batchSize
	}
	for from > 1 && x.borders[from-1].offset >= end.offset {
		from--
	}
	for to < len(x.borders)-1 && x.borders[to].offset <= end.offset {
		to++
	}
	x.borders = slices.Replace(x.borders, from, to, end)
}

// noteBatch makes the next load at a position large enough for its first batch.
func (x *index) noteBatch(pos, size int64) {
	if b := &x.borders[x.at(pos)]; b.pos == pos {
		b.batchSize = max(b.batchSize, int32(size))
	}
}

// olderBelow returns an offset such that all batches that end below it are older than timestamp.
func (x *index) olderBelow(timestamp int64) int64 {
	if i := sort.Search(len(x.times), func(i int) bool { return x.times[i].timestamp >= timestamp }); i > 0 {
		return x.times[i-1].offset
	}
	return 0
}

// memory estimates the size of the index once all its borders are known.
func (x *index) memory() int64 {
	return min(1024+96*(x.segment.Size/x.chunkBytes)+64*int64(len(x.pages)), minMemoryBytes/2)
}
