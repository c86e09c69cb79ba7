package fetchclient

import (
	"sync/atomic"
	"time"
)

const (
	// smallBuffer is the size up to which a buffer is kept even if it is not needed.
	smallBuffer = 64 << 10
	// KeepLargeBuffer is how long a larger one is kept after responses have stopped filling a quarter of it.
	KeepLargeBuffer = 5 * time.Second
)

// Buffer is the memory that one response after another is read into.
type Buffer struct {
	Bytes   []byte
	needed  time.Time
	readers *atomic.Int32 // on other goroutines
}

// Lend registers n readers. Each subtracts one from the result when it is done.
func (b *Buffer) Lend(n int) *atomic.Int32 {
	if b.readers == nil {
		b.readers = new(atomic.Int32)
	}
	b.readers.Add(int32(n))
	return b.readers
}

// Trim prepares for the next response. It gives up memory that is still being read, or is no longer needed.
func (b *Buffer) Trim(now time.Time) {
	switch size := cap(b.Bytes); {
	case b.readers != nil && b.readers.Load() > 0:
		*b = Buffer{}
	case size <= smallBuffer || len(b.Bytes) >= size/4:
		b.Bytes, b.needed = b.Bytes[:0], now
	case now.Sub(b.needed) >= KeepLargeBuffer:
		b.Bytes = nil
	}
}
