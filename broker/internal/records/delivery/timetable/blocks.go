package timetable

import (
	"math/bits"
	"slices"
	"sort"
)

// A block ends at either limit. To get one record, a whole block is read.
const (
	blockOffsets = 256
	blockBytes   = 256 << 10
)

// block sums up the waiting records in a short run of offsets.
type block struct {
	from    int64
	waiting [blockOffsets / 64]uint64 // a bit for each offset
	// next divides the waiting records: those with earlier keys are in the window, and the others are not.
	next  Key
	span  int32 // offsets, up to the last record that was added
	bytes int32
}

func (b *block) isWaiting(offset int64) bool {
	i := offset - b.from
	return i >= 0 && i < blockOffsets && b.waiting[i/64]&(1<<(i%64)) != 0
}

func (b *block) empty() bool { return b.waiting == [len(b.waiting)]uint64{} }

// first returns the lowest waiting offset of a block that is not empty.
func (b *block) first() int64 {
	i := slices.IndexFunc(b.waiting[:], func(word uint64) bool { return word != 0 })
	return b.from + int64(64*i+bits.TrailingZeros64(b.waiting[i]))
}

func (b *block) end() int64 { return b.from + int64(b.span) }

// blocks knows the offsets of all waiting records.
type blocks struct {
	all     []block // ascending; the first is not empty
	waiting int64
	emptied int // since empty blocks were last taken out
}

// add notes a record with a higher offset than all before, and returns its block.
func (s *blocks) add(offset int64, size int) *block {
	if n := len(s.all); n == 0 || offset-s.all[n-1].from >= blockOffsets || s.all[n-1].bytes >= blockBytes {
		s.all = append(s.all, block{from: offset, next: never()})
	}
	b := &s.all[len(s.all)-1]
	i := offset - b.from
	b.waiting[i/64] |= 1 << (i % 64)
	b.span = int32(i + 1)
	b.bytes += int32(min(size, blockBytes))
	s.waiting++
	return b
}

// search returns the index of the first block that ends after offset.
func (s *blocks) search(offset int64) int {
	return sort.Search(len(s.all), func(i int) bool { return s.all[i].end() > offset })
}

// of returns the block of a waiting record.
func (s *blocks) of(offset int64) *block { return &s.all[s.search(offset)] }

// remove forgets a waiting record.
func (s *blocks) remove(offset int64) {
	b := s.of(offset)
	i := offset - b.from
	b.waiting[i/64] &^= 1 << (i % 64)
	s.waiting--
	if !b.empty() {
		return
	}
	b.next = never()
	for len(s.all) > 0 && s.all[0].empty() {
		s.all = s.all[1:]
	}
	if s.emptied++; s.emptied > len(s.all)/2 {
		s.all, s.emptied = slices.Clone(slices.DeleteFunc(s.all, func(b block) bool { return b.empty() })), 0
	}
}

// horizon returns the first key that is not in the window.
func (s *blocks) horizon() Key {
	first := never()
	for i := range s.all {
		first = earlier(first, s.all[i].next)
	}
	return first
}
