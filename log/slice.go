package log

import (
	"fmt"
	"io"
	"iter"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// Slice is a byte range of one segment file, like Kafka's FileRecords.slice. The broker passes File, Pos and Size to
// sendfile, so the records are not copied through the process. The range begins at a batch, and may end inside one.
//
// File stays open until Release, even if the segment is deleted. Call Release exactly once; the zero Slice is empty and
// needs none. A truncation may shorten the file, so that reading ends early, but never puts other records there.
type Slice struct {
	File       vfs.File
	Pos        int64 // of the first byte in File
	Size       int   // in bytes; 0: nothing to read
	Offset     int64 // base offset of the first batch; in magic 0 and 1, the offset of its last message
	FirstBatch int   // size of the first batch in bytes; above Size if it did not fit and MinOne was false
	Older      bool  // the read limit is in a later segment, so waiting does not lengthen the slice

	handles *HandleCache
	file    *sharedFile
	seg     *segment
	// The segment has readable bytes from Pos on, which end at the offset readableEnd.
	readable, readableEnd int64
}

// CountOffsets returns how many offsets the slice has from an offset on, without reading it. If it was cut short, the
// count is estimated from its share of the readable bytes, and is 0 for a slice of a remote segment.
func (s *Slice) CountOffsets(from int64) int64 {
	all := max(s.readableEnd-from, 0)
	switch {
	case s.readable == 0 || s.Size < s.FirstBatch:
		return 0
	case int64(s.Size) == s.readable:
		return all
	}
	return max(int64(float64(all)*float64(s.Size)/float64(s.readable)), 1)
}

// Release gives up the file. The slice must not be used afterwards.
func (s *Slice) Release() {
	if s.releaseFile() {
		*s = Slice{}
	}
}

// Truncated reports whether a truncation of the log has shortened File since the read.
func (s *Slice) Truncated() bool { return s.seg != nil && s.seg.shortened.Load() }

// lentFile is the File of a slice that was not read from a log, such as a cached part of a remote segment.
type lentFile interface{ ReleaseSlice() }

func (s *Slice) releaseFile() (held bool) {
	if s.file != nil {
		s.handles.release(s.file)
		return true
	}
	lent, held := s.File.(lentFile)
	if held {
		lent.ReleaseSlice()
	}
	return held
}

// Detach reads the slice into memory and gives up its file, even after an error. Afterwards File is nil and Release is
// not needed.
func (s *Slice) Detach() ([]byte, error) {
	if s.File == nil {
		return nil, nil
	}
	b, err := readAt(s.File, s.Pos, s.Size)
	s.releaseFile()
	s.File, s.file = nil, nil
	return b, err
}

// Modified returns when the slice's segment was last written, in Unix milliseconds. A remote one's time is unknown.
func (s *Slice) Modified() (at int64, known bool) {
	if s.seg == nil {
		return 0, false
	}
	at, err := s.seg.modified()
	return at, err == nil
}

func (s Slice) fit(maxBytes int, minOne bool) Slice {
	if minOne {
		maxBytes = max(maxBytes, s.FirstBatch)
	}
	s.Size = min(s.Size, max(maxBytes, 0))
	return s
}

// Segment returns the segment that the slice is part of.
func (s *Slice) Segment() SegmentID { return SegmentID{s.seg} }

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
// must not have been cut off inside an entry, which Fetch avoids if MaxBytes is math.MaxInt. If the caller stops at
// an entry, a Fetch that continues with it needs no search.
func (s *Slice) Headers() iter.Seq2[EntryHeader, error] {
	return func(yield func(EntryHeader, error) bool) {
		if s.Size == 0 {
			return
		}
		block := s.getBlock()
		defer s.putBlock(block)
		scan := scanner{file: s.File, pos: s.Pos, end: s.Pos + int64(s.Size)}
		for size := s.FirstBatch; ; size = scan.entry.Size {
			// Reading a whole block helps only if it holds further headers. The previous entry predicts this one's
			// size.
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
					s.seg.lastSearch.set(next, entryPosition{pos: h.Pos, size: h.Size, offset: next})
				}
				return
			}
		}
	}
}

// NewerThan reports whether any whole entry of the slice has a magic above magic.
func (s *Slice) NewerThan(magic int8) (bool, error) {
	buf := s.getBlock()
	defer s.putBlock(buf)
	scan := scanner{file: s.File, pos: s.Pos, end: s.Pos + int64(s.Size), buf: buf.b}
	for {
		// The slice may end inside the header of its last entry.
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

func (s *Slice) path() string {
	if s.seg == nil {
		return "segment"
	}
	return s.seg.path(logExt)
}

func (s *Slice) getBlock() *buffer {
	if s.handles == nil {
		return &buffer{b: make([]byte, blockBytes)}
	}
	return s.handles.blocks.get()
}

func (s *Slice) putBlock(b *buffer) {
	if s.handles != nil {
		s.handles.blocks.put(b)
	}
}
