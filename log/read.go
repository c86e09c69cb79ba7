package log

import (
	"errors"
	"fmt"
	"io"
	"math"

	"gregor/log/vfs"
)

// Slice is a range of whole batches of one segment file; the last one may be cut off. File stays open and readable until
// Release, which is to be called exactly once, whatever happens to the segment. The zero Slice is empty and needs none.
//
// A truncation may shorten the file under a slice, so that reading it ends early. It never puts other records there.
type Slice struct {
	File       vfs.File
	Pos        int64 // of the first byte in File
	Size       int   // in bytes; 0: nothing to read
	Offset     int64 // base offset of the first batch; of magic 0 and 1 its only, or last, offset
	FirstBatch int   // size of the first batch in bytes; more than Size if it did not fit and minOne was not asked
	Older      bool  // the limit lies in a later segment: waiting makes the slice no longer

	handles *HandleCache
	file    *sharedFile
	seg     *segment
}

// Modified returns when the slice's segment was last written, in Unix milliseconds, if it is local and that is known.
func (s *Slice) Modified() (at int64, known bool) {
	if s.seg == nil {
		return 0, false
	}
	at, err := s.seg.modified()
	return at, err == nil
}

// Release lets the file go. The slice must not be used afterwards.
func (s *Slice) Release() {
	if s.releaseFile() {
		*s = Slice{}
	}
}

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

// Detach returns the bytes of the slice and lets its file go, also after an error. File is nil afterwards; the slice
// still serves for Log.AbortedFor, and needs no Release.
func (s *Slice) Detach() ([]byte, error) {
	if s.File == nil {
		return nil, nil
	}
	b, err := readAt(s.File, s.Pos, s.Size)
	s.releaseFile()
	s.File, s.file = nil, nil
	return b, err
}

// Read finds the batches from the one that holds offset on, up to limit, in one segment. ErrOffsetOutOfRange is an offset outside
// [StartOffset, EndOffset]; at the limit or above the slice is empty. With minOne the first batch is whole even if it is larger
// than maxBytes; otherwise the slice may end inside a batch, the first one too.
//
// The slice ends before a batch whose offset contradicts its neighbours, and reading that batch is a *CorruptError. A
// maxBytes of math.MaxInt checks only the first batch, and leaves the others to Slice.Headers.
func (l *Log) Read(offset int64, maxBytes int, limit ReadLimit, minOne bool) (Slice, error) {
	checkBytes := maxBytes
	if maxBytes == math.MaxInt {
		checkBytes = 0
	}
	for {
		truncations := l.truncations.Load()
		list := l.list.Load()
		s, err := l.read(*list, offset, checkBytes, limit)
		if l.truncations.Load() != truncations {
			s.Release() // it may combine records that were cut with a later limit
			continue
		}
		if err == nil {
			return s.fit(maxBytes, minOne), nil
		}
		if !l.changedSince(list) {
			return Slice{}, err
		}
	}
}

// changedSince says that a read of list may have failed because its files were cut or deleted under it. Only then readers wait for
// the writer.
func (l *Log) changedSince(list *segments) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.list.Load() != list
}

// fit cuts the slice to maxBytes.
func (s Slice) fit(maxBytes int, minOne bool) Slice {
	if minOne {
		maxBytes = max(maxBytes, s.FirstBatch)
	}
	s.Size = min(s.Size, max(maxBytes, 0))
	return s
}

func (l *Log) read(list segments, offset int64, checkBytes int, limit ReadLimit) (Slice, error) {
	if l.closed.Load() {
		return Slice{}, ErrClosed
	}
	bound := l.bound(limit)
	if start, end := l.startIn(list), l.EndOffset(); offset < start || offset > end {
		return Slice{}, fmt.Errorf("%w: %d is not in [%d, %d]", ErrOffsetOutOfRange, offset, start, end)
	}
	if offset >= bound.offset {
		return Slice{}, nil
	}
	// A gap that compaction left at the end of a segment leads on to the next.
	for i := max(list.find(offset), 0); i < len(list) && list[i].base <= bound.segment; i++ {
		check := readCheck{segment: list[i], limit: list.limit(i), offset: offset, bytes: checkBytes}
		s, err := list[i].slice(check, bound)
		if err != nil || s.Size > 0 {
			s.Older = list[i].base < bound.segment
			return s, err
		}
	}
	return Slice{}, nil
}

// unknownPos is the position of a mark that only the index knows.
const unknownPos = -1

// bound is how far a read may go. With an open transaction it is the transaction's first batch, wherever that lies.
func (l *Log) bound(limit ReadLimit) mark {
	switch limit {
	case ToLogEnd:
		return l.end.load()
	case ToDurableEnd:
		l.flush.Lock()
		defer l.flush.Unlock()
		return l.flush.durable
	}
	high := l.high.load()
	if open := l.firstUnstable(); limit == ToLastStable && open < high.offset {
		return l.list.Load().unplaced(open)
	}
	return high
}

// endBelow is the position in s below which bound lets read.
func (s *segment) endBelow(bound mark, file vfs.File) (int64, error) {
	end := s.size.Load()
	switch {
	case bound.segment != s.base:
		return end, nil
	case bound.pos == unknownPos:
		at, err := s.searchForOffset(file, bound.offset, end)
		if err == io.EOF {
			return end, nil
		}
		return at.pos, err
	}
	return bound.pos, nil
}

// slice is the part of s that holds check.offset and what follows; empty if all of s lies below.
func (s *segment) slice(check readCheck, bound mark) (Slice, error) {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return Slice{}, err
	}
	out := Slice{File: file, handles: handles, file: &s.data, seg: s}
	first, end, err := s.locate(file, check, bound)
	if err != nil || first.size == 0 {
		out.Release()
		return Slice{}, err
	}
	out.Pos, out.Size, out.Offset, out.FirstBatch = first.pos, int(end-first.pos), first.offset, first.size
	return out, nil
}

// locate returns the first batch of a slice, whose size is 0 if there is none, and the position of the slice's end.
func (s *segment) locate(file vfs.File, check readCheck, bound mark) (first place, end int64, err error) {
	if end, err = s.endBelow(bound, file); err != nil {
		return place{}, 0, err
	}
	if first, err = s.searchForOffsetOrEnd(file, check.offset, end); err != nil {
		return place{}, 0, err
	}
	intact, err := check.run(file, first)
	return first, min(end, intact), err
}

// damaged makes an error of the scanner one of the log: io.EOF stays, a failed read is wrapped, anything else is corruption.
func (s *segment) damaged(scan *scanner, err error) error {
	switch {
	case err == io.EOF:
		return err
	case isDamage(err):
		return s.corrupt(scan.pos, err)
	case errors.Is(err, io.ErrUnexpectedEOF) || isUnreadable(err):
		_ = s.corrupt(scan.pos, err) // Scrub tells whether a truncation or a passing failure did that
	}
	return fmt.Errorf("reading %s: %w", s.path(logExt), err)
}

// isDamage tells what the scanner found to be no entry from the end and from reads that failed.
func isDamage(err error) bool {
	var failed *readError
	return err != nil && err != io.EOF && !errors.As(err, &failed)
}
