package batch

import (
	"errors"
	"fmt"
	"io"
)

const (
	// windowSize is how much inflated data is held at a time. Records up to this size are seen in one piece.
	windowSize = 64 << 10
	// keepScratch is the largest scratch buffer that is kept for the next batch.
	keepScratch = 1 << 20
)

// errEnd is inflated data that ends before the records do.
var errEnd = fmt.Errorf("%w: compressed data ends inside the records", ErrInvalid)

// blockReader is a decompressor that has each block in one piece, so that the block can be read where it is.
type blockReader interface {
	// readBlock returns the next bytes, at least one and at most limit, valid until the next call. The end is io.EOF.
	readBlock(limit int) ([]byte, error)
}

// window is a bounded look at inflated data. It never holds more than windowSize, but for take of a larger piece.
// From a blockReader it copies only what spans two blocks.
type window struct {
	r        io.Reader
	blocks   blockReader // r, if it is one
	own      []byte      // allocated at first use
	buf      []byte      // own, or bytes of blocks, which must not be changed
	pos, end int
	left     int64 // bytes that may still be inflated
	err      error // sticky; io.EOF is the end
	big      []byte
}

func (w *window) reset(r io.Reader, limit int64) {
	if w.own == nil {
		w.own = make([]byte, windowSize)
	}
	if cap(w.big) > keepScratch {
		w.big = nil
	}
	w.r, w.buf, w.pos, w.end, w.left, w.err = r, w.own, 0, 0, limit, nil
	w.blocks, _ = r.(blockReader)
}

// fill makes at least n ≤ windowSize bytes available at buf[pos:end], or all that there are. It reports if there are n.
func (w *window) fill(n int) bool {
	if w.end-w.pos >= n {
		return true
	}
	if w.pos == w.end && w.blocks != nil && w.err == nil {
		block, err := w.blocks.readBlock(w.room(windowSize))
		w.buf, w.pos, w.end = block, 0, 0
		w.advance(len(block), err)
		if w.end >= n {
			return true
		}
	}
	if w.pos+n > len(w.buf) || w.pos == w.end {
		w.end = copy(w.own, w.buf[w.pos:w.end])
		w.buf, w.pos = w.own, 0
	}
	for w.end-w.pos < n {
		if w.err != nil {
			return false
		}
		want := len(w.buf) - w.end
		if w.blocks != nil {
			want = w.pos + n - w.end
		}
		w.advance(w.r.Read(w.buf[w.end : w.end+w.room(want)]))
	}
	return true
}

// room is how many of want bytes to ask for: at most one above the limit, to tell the end from too much.
func (w *window) room(want int) int { return int(min(int64(want-1), w.left)) + 1 }

// advance takes in the result of a read to buf[end:].
func (w *window) advance(n int, err error) {
	if int64(n) > w.left {
		w.err = fmt.Errorf("%w: it inflates to more than the limit", ErrTooLarge)
		return
	}
	w.left -= int64(n)
	w.end += n
	switch {
	case err == io.EOF:
		w.err = io.EOF
	case err != nil:
		w.err = damaged(err)
	case n == 0:
		w.err = damaged(io.ErrNoProgress)
	}
}

// damaged says that compressed data cannot be inflated.
func damaged(err error) error {
	if errors.Is(err, ErrInvalid) {
		return err
	}
	return fmt.Errorf("%w: inflating it: %w", ErrInvalid, err)
}

// fail is the reason why data that must be there is not.
func (w *window) fail() error {
	if w.err == nil || w.err == io.EOF {
		return errEnd
	}
	return w.err
}

// atEnd reports if all data was read, and if reading on finds damage (a trailing checksum, say) why.
func (w *window) atEnd() (bool, error) {
	if w.fill(1) {
		return false, nil
	}
	if w.err != io.EOF {
		return false, w.err
	}
	return true, nil
}

// varint reads a varint of at most most bytes (5 or 10).
func (w *window) varint(most int) (v int64, size int, err error) {
	w.fill(most)
	v, i := slowVarint(w.buf[:w.end], w.pos, most)
	if i < 0 {
		if w.end-w.pos < most {
			return 0, 0, w.fail()
		}
		return 0, 0, fmt.Errorf("%w: a varint is too long", ErrInvalid)
	}
	size = i - w.pos
	w.pos = i
	return v, size, nil
}

// skip passes over n bytes.
func (w *window) skip(n int64) error {
	for n > 0 {
		if !w.fill(1) {
			return w.fail()
		}
		k := min(n, int64(w.end-w.pos))
		w.pos += int(k)
		n -= k
	}
	return nil
}

// take returns the next n bytes in one piece, valid until the next call. A piece over windowSize is collected as it is inflated, so that a
// length that lies costs no memory.
func (w *window) take(n int) ([]byte, error) {
	if n <= windowSize {
		if !w.fill(n) {
			return nil, w.fail()
		}
		b := w.buf[w.pos : w.pos+n]
		w.pos += n
		return b, nil
	}
	w.big = w.big[:0]
	for len(w.big) < n {
		if !w.fill(1) {
			return nil, w.fail()
		}
		k := min(n-len(w.big), w.end-w.pos)
		w.big = append(w.big, w.buf[w.pos:w.pos+k]...)
		w.pos += k
	}
	return w.big, nil
}

// release lets go of the data source and of scratch that is too large to keep.
func (w *window) release() {
	w.r, w.blocks, w.buf, w.pos, w.end = nil, nil, nil, 0, 0
	if cap(w.big) > keepScratch {
		w.big = nil
	}
}
