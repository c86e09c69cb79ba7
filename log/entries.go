package log

import (
	"fmt"
	"io"

	"gregor/log/batch"
)

// Entries reads the entries of a slice into memory one at a time, for callers that cannot send the stored bytes as they
// are. The zero value is ready for Reset, and the buffer is reused.
type Entries struct {
	slice    *Slice
	from     int64 // position of the next entry in the slice
	buf      []byte
	pos, end int // buf[pos:end] is read but not yet returned
}

// entriesBytes is how much Entries reads at once. A larger entry is read whole.
const entriesBytes = 64 << 10

// Reset starts reading s after skip bytes, which must be whole entries. s must not be changed or released before the
// last Next.
func (e *Entries) Reset(s *Slice, skip int) {
	e.slice, e.from, e.pos, e.end = s, int64(skip), 0, 0
}

// Release forgets the slice, and the buffer if it is too large to keep.
func (e *Entries) Release() {
	e.slice = nil
	if cap(e.buf) > 1<<20 {
		e.buf = nil
	}
}

// Pos returns how many bytes of the slice have been returned or skipped.
func (e *Entries) Pos() int { return int(e.from) }

// Next returns the next whole entry, which is valid until the next call. It returns io.EOF at the end or at a partial
// last entry, and a *CorruptError for damage. It does not verify checksums.
func (e *Entries) Next() ([]byte, error) {
	left := e.slice.Size - int(e.from)
	if left <= batch.MagicPos {
		return nil, io.EOF
	}
	if err := e.have(batch.MagicPos + 1); err != nil {
		return nil, err
	}
	size, err := batch.EntrySize(e.buf[e.pos:e.end])
	if err != nil {
		return nil, e.corrupt(err)
	}
	if size > left {
		return nil, io.EOF
	}
	if err := e.have(size); err != nil {
		return nil, err
	}
	b := e.buf[e.pos : e.pos+size : e.pos+size]
	e.pos += size
	e.from += int64(size)
	return b, nil
}

// have fills the buffer until buf[pos:end] holds n bytes. The slice must have that many left.
func (e *Entries) have(n int) error {
	if e.end-e.pos >= n {
		return nil
	}
	want := min(max(n, entriesBytes), e.slice.Size-int(e.from))
	if len(e.buf) < want {
		e.buf = append(make([]byte, 0, max(want, entriesBytes)), e.buf[e.pos:e.end]...)
		e.buf = e.buf[:cap(e.buf)]
	} else {
		copy(e.buf, e.buf[e.pos:e.end])
	}
	e.end -= e.pos
	e.pos = 0
	got, err := e.slice.File.ReadAt(e.buf[e.end:want], e.slice.Pos+e.from+int64(e.end))
	e.end += got
	if e.end < n {
		return fmt.Errorf("reading %s: %w", e.slice.path(), noEOF(err))
	}
	return nil
}

func (e *Entries) corrupt(err error) error {
	if s := e.slice.seg; s != nil {
		return s.corrupt(e.slice.Pos+e.from, err)
	}
	return &CorruptError{File: e.slice.path(), Pos: e.slice.Pos + e.from, Err: err}
}
