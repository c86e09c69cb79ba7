package follower

import "time"

const (
	// smallBuffer is the size up to which a buffer is kept even if it is not needed.
	smallBuffer = 64 << 10
	// keepLargeBuffer is how long a larger one is kept after responses have stopped filling a quarter of it.
	keepLargeBuffer = 5 * time.Second
)

// buffer is the memory that one response after another is read into.
type buffer struct {
	bytes  []byte
	needed time.Time
}

// trim notes the size of the response that has been handled, and releases memory that is no longer needed.
func (b *buffer) trim(now time.Time) {
	switch size := cap(b.bytes); {
	case size <= smallBuffer || len(b.bytes) >= size/4:
		b.bytes, b.needed = b.bytes[:0], now
	case now.Sub(b.needed) >= keepLargeBuffer:
		b.bytes = nil
	}
}
