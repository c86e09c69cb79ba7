package keyindex

import "sync/atomic"

// With at most maxTailKeys, a tail takes about one absent key in a hundred for present.
const (
	tailBits    = 32 << 10
	tailProbes  = 4
	maxTailKeys = 3000
)

// tail is a Bloom filter of the keys that follow the chunks of an active segment, and are too few for another. Without
// it, a lookup would scan that much of every partition. It is only in memory, so a slow producer costs no writes.
type tail struct {
	from int64
	to   atomic.Int64 // raised once the keys below it are in bits
	bits [tailBits / 32]atomic.Uint32

	// For the indexer's goroutine.
	end  int64 // the position of to
	keys int
}

// probe returns the nth bit of a hash, whose top bits are its best.
func (t *tail) probe(hash, n uint32) (word *atomic.Uint32, bit uint32) {
	i := (hash>>17 + n*(hash>>2|1)) % tailBits
	return &t.bits[i/32], 1 << (i % 32)
}

// add takes the entries of the chunk that follows t.
func (t *tail) add(s *chunk, entries []uint64) {
	for _, entry := range entries {
		for n := range uint32(tailProbes) {
			word, bit := t.probe(uint32(entry>>32), n)
			word.Or(bit)
		}
	}
	t.end, t.keys = s.End, t.keys+len(entries)
	t.to.Store(s.To)
}

// isFull reports whether the keys should go into a chunk. t may be nil.
func (t *tail) isFull() bool { return t != nil && t.keys > maxTailKeys }

// lacks returns the offset up to which no record from an offset on has a key with the hash. t may be nil.
func (t *tail) lacks(hash uint32, from int64) (to int64) {
	if t == nil || from < t.from {
		return from
	}
	to = t.to.Load() // before the bits, which then cover it
	for n := range uint32(tailProbes) {
		if word, bit := t.probe(hash, n); word.Load()&bit == 0 {
			return max(to, from)
		}
	}
	return from
}

// extendTail adds what has been appended to the tail.
func (x *segmentIndex) extendTail(b *builder) error {
	s, t := x.chunks().next(x.id.Base()), x.tail.Load()
	if t != nil {
		s.From, s.Pos = t.to.Load(), t.end
		s.To, s.End = s.From, s.Pos
	}
	if s.Pos >= x.id.Size() {
		return nil
	}
	if _, err := x.build(b, s); err != nil {
		return err
	}
	if t == nil {
		t = &tail{from: s.From, end: s.Pos}
		t.to.Store(s.From)
		x.tail.Store(t)
	}
	if s.Opaque {
		t.keys = maxTailKeys + 1 // only a chunk can say that a batch has to be read
		return nil
	}
	t.add(s, b.entries)
	return nil
}
