package follower

import (
	"sync/atomic"
	"time"
)

const (
	// smallBuffer is the size up to which a buffer is kept even if it is not needed.
	smallBuffer = 64 << 10
	// keepLargeBuffer is how long a larger one is kept after responses have stopped filling a quarter of it.
	keepLargeBuffer = 5 * time.Second
)

// buffer is the memory that one response after another is read into.
type buffer struct {
	bytes   []byte
	needed  time.Time
	readers *atomic.Int32 // on other goroutines
}

// lend registers n readers. Each subtracts one from the result when it is done.
func (b *buffer) lend(n int) *atomic.Int32 {
	if b.readers == nil {
		b.readers = new(atomic.Int32)
	}
	b.readers.Add(int32(n))
	return b.readers
}

// trim prepares for the next response. It gives up memory that is still being read, or is no longer needed.
func (b *buffer) trim(now time.Time) {
	switch size := cap(b.bytes); {
	case b.readers != nil && b.readers.Load() > 0:
		*b = buffer{}
	case size <= smallBuffer || len(b.bytes) >= size/4:
		b.bytes, b.needed = b.bytes[:0], now
	case now.Sub(b.needed) >= keepLargeBuffer:
		b.bytes = nil
	}
}
