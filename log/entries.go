package log

import (
	"fmt"
	"io"
	"iter"

	"gregor/log/batch"
)

// entriesBytes is how much Entries reads at once; an entry that is larger is read whole.
const entriesBytes = 64 << 10

// Entries reads the entries of a slice one after the other, for readers that cannot take the bytes as they are stored. Its zero value is
// ready for Reset; it reuses its buffer.
type Entries struct {
	slice    *Slice
	from     int64 // position of the next entry in the slice
	buf      []byte
	pos, end int // of what is read and not used
}

// Reset starts on s, which must stay as it is, unreleased, until the last Next. skip bytes at its start, which must be whole entries, are
// left out.
func (e *Entries) Reset(s *Slice, skip int) {
	e.slice, e.from, e.pos, e.end = s, int64(skip), 0, 0
}

// Release lets the slice go, and a buffer that is too large to keep.
func (e *Entries) Release() {
	e.slice = nil
	if cap(e.buf) > 1<<20 {
		e.buf = nil
	}
}

// Pos is how many bytes of the slice were read as entries, with those that were skipped.
func (e *Entries) Pos() int { return int(e.from) }

// Next returns the next whole entry, valid until the next call. io.EOF is the end: an entry that is cut off there is left out. Damage is a
// *CorruptError. The checksum is not checked.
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

// have reads until n bytes, which the slice has, are at buf[pos:].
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

func (s *Slice) path() string {
	if s.seg == nil {
		return "segment"
	}
	return s.seg.path(logExt)
}

// NewerThan reports if any whole entry of the slice has a magic above magic.
func (s *Slice) NewerThan(magic int8) (bool, error) {
	buf := s.getBlock()
	defer s.putBlock(buf)
	scan := scanner{file: s.File, pos: s.Pos, end: s.Pos + int64(s.Size), buf: buf.b}
	for {
		// An entry that is cut off at the end may be so small that not even its head is whole.
		if scan.end-scan.pos < batch.MinEntrySize {
			return false, nil
		}
		size, m, err := scan.overhead()
		switch {
		case err != nil:
			return false, fmt.Errorf("reading %s: %w", s.path(), err)
		case int64(size) > scan.end-scan.pos:
			return false, nil
		case m > magic:
			return true, nil
		}
		scan.pos += int64(size)
	}
}

// overhead reads size and magic of the entry at pos.
func (s *scanner) overhead() (size int, magic int8, err error) {
	head, err := s.bytes(s.pos, batch.MagicPos+1)
	if err != nil {
		return 0, 0, err
	}
	size, err = batch.EntrySize(head)
	return size, int8(head[batch.MagicPos]), err
}

// EntryHeader describes an entry of a Slice.
type EntryHeader struct {
	batch.Entry
	// Pos is where the entry begins in Slice.File.
	Pos int64
	// TransactionalProducer is the producer id of a batch or marker of a transaction, and otherwise -1.
	TransactionalProducer int64
	// Control reports whether the entry is a marker.
	Control bool
}

// Headers iterates over the entries of the slice without reading their records, and ends after an error. The slice
// must not have been cut off inside an entry, which Read avoids if maxBytes is math.MaxInt. If the caller stops at
// an entry, a Read that continues with it needs no search.
func (s *Slice) Headers() iter.Seq2[EntryHeader, error] {
	return func(yield func(EntryHeader, error) bool) {
		if s.Size == 0 {
			return
		}
		block := s.getBlock()
		defer s.putBlock(block)
		scan := scanner{file: s.File, pos: s.Pos, end: s.Pos + int64(s.Size)}
		for size := s.FirstBatch; ; size = scan.entry.Size {
			// A block pays only if it holds further headers. Entries tend to be as large as their predecessor.
			if scan.buf = block.b; size >= len(block.b) {
				scan.buf, scan.have = block.b[:batch.EntryHeaderSize], 0
			}
			next := scan.entry.LastOffset + 1
			h, err := scan.nextHeader()
			if err == io.EOF {
				return
			}
			switch {
			case s.seg == nil:
			case err != nil:
				err = s.seg.damaged(&scan, err)
			case h.Pos > s.Pos && h.BaseOffset != next:
				err = s.seg.checkGap(h.Pos, next)
			}
			if err != nil {
				yield(EntryHeader{}, err)
				return
			}
			if !yield(h, nil) {
				if s.seg != nil && h.Pos > s.Pos && h.BaseOffset == next {
					s.seg.lastSearch.set(next, place{pos: h.Pos, size: h.Size, offset: next})
				}
				return
			}
		}
	}
}

func (s *scanner) nextHeader() (EntryHeader, error) {
	if err := s.next(); err != nil {
		return EntryHeader{}, err
	}
	h := EntryHeader{Entry: s.entry, Pos: s.at, TransactionalProducer: -1}
	if h.Magic < 2 {
		return h, nil
	}
	head, err := s.header()
	if err != nil {
		return EntryHeader{}, err
	}
	header, err := batch.ReadHeader(head)
	h.Control = header.Control()
	if header.Transactional() {
		h.TransactionalProducer = header.ProducerID
	}
	return h, err
}
