package log

import (
	"io"
	"iter"

	"gregor/log/batch"
)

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
					s.seg.lastSeek.set(next, place{pos: h.Pos, size: h.Size, offset: next})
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
