package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"gregor/log/batch"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// scanner iterates over the entries of a file by their framing: an offset, a size, and that many bytes. It reads a
// buffer at a time, and only the header of a larger entry unless verify is set.
type scanner struct {
	file   io.ReaderAt
	pos    int64 // of the next entry
	end    int64 // position at which the scan stops
	verify bool  // check every checksum

	// aheadTo, unless it is 0, is the position beyond which a read takes only what is needed, and one more header.
	aheadTo int64

	buf  []byte // its length is the size of each read
	from int64  // position of buf[0]
	have int    // valid bytes in buf

	// entry is the current one, at bytes [at, at+entry.Size).
	entry batch.Entry
	at    int64
}

// errCutOff is an entry that extends beyond the end of its file.
var errCutOff = errors.New("entry is cut off")

// next advances to the next entry, or returns io.EOF. Any other error is a *readError or damage at pos.
func (s *scanner) next() error {
	left := s.end - s.pos
	if left == 0 {
		return io.EOF
	}
	head, err := s.bytes(s.pos, int(min(left, batch.EntryHeaderSize)))
	if err != nil {
		return err
	}
	e, err := batch.ReadEntry(head)
	if err != nil {
		return err
	}
	if int64(e.Size) > left {
		return fmt.Errorf("%w: %d bytes of %d", errCutOff, left, e.Size)
	}
	if s.verify {
		if err := s.check(s.pos, e.Size); err != nil {
			return err
		}
	}
	s.entry, s.at = e, s.pos
	s.pos += int64(e.Size)
	return nil
}

// header returns the header of the current entry.
func (s *scanner) header() ([]byte, error) { return s.bytes(s.at, min(s.entry.Size, batch.HeaderSize)) }

// overhead reads the size and the magic of the entry at pos.
func (s *scanner) overhead() (size int, magic int8, err error) {
	head, err := s.bytes(s.pos, batch.MagicPos+1)
	if err != nil {
		return 0, 0, err
	}
	size, err = batch.EntrySize(head)
	return size, int8(head[batch.MagicPos]), err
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

// bytes returns n bytes at pos, which are valid until the next call. n must not exceed len(buf).
func (s *scanner) bytes(pos int64, n int) ([]byte, error) {
	if pos < s.from || pos+int64(n) > s.from+int64(s.have) {
		size := min(int64(len(s.buf)), s.end-pos)
		if s.aheadTo > 0 {
			size = min(size, max(s.aheadTo-pos, int64(n))+batch.EntryHeaderSize)
		}
		got, err := s.file.ReadAt(s.buf[:size], pos)
		if got < n {
			s.have = 0
			return nil, &readError{noEOF(err)}
		}
		s.from, s.have = pos, got
	}
	at := pos - s.from
	return s.buf[at : at+int64(n)], nil
}

// readError is a failed read, which does not prove that the data is damaged.
type readError struct{ err error }

func (e *readError) Error() string { return e.err.Error() }
func (e *readError) Unwrap() error { return e.err }

// check verifies the checksum of the entry at pos. An entry larger than the buffer is read in pieces, because its size
// field may be damaged and must not decide an allocation.
func (s *scanner) check(pos int64, size int) error {
	// A scanner with aheadTo has no use for the bytes afterwards, so it need not read their beginning again.
	inPieces := s.aheadTo > 0 && size > blockBytes && pos+int64(size) > s.from+int64(s.have)
	if size <= len(s.buf) && !inPieces {
		b, err := s.bytes(pos, size)
		if err != nil {
			return err
		}
		return batch.Verify(b)
	}
	head, err := s.bytes(pos, batch.HeaderSize)
	if err != nil {
		return err
	}
	stored, covered, table := binary.BigEndian.Uint32(head[batch.CRCPos:]), int64(batch.AttributesPos), crc32.MakeTable(crc32.Castagnoli)
	if head[batch.MagicPos] < 2 {
		stored, covered, table = binary.BigEndian.Uint32(head[batch.OverheadSize:]), batch.MagicPos, crc32.IEEETable
	}
	computed := uint32(0)
	for at, end := pos+covered, pos+int64(size); at < end; {
		piece := s.from + int64(s.have) - at // what the buffer has is not read again
		if piece <= 0 {
			piece = int64(len(s.buf))
		}
		b, err := s.bytes(at, int(min(end-at, piece)))
		if err != nil {
			return err
		}
		computed = crc32.Update(computed, table, b)
		at += int64(len(b))
	}
	if computed != stored {
		return fmt.Errorf("%w: crc is %08x, the bytes have %08x", batch.ErrCorrupt, stored, computed)
	}
	return nil
}

// scan calls visit for each entry from the one that holds offset from up to bound, until visit returns false.
func (s *segment) scan(from int64, bound logPosition, visit func(*scanner, vfs.File) (more bool, err error)) error {
	return s.scanInTurn(nil, from, bound, visit)
}

// scanInTurn is scan with reads that take turns on disk, unless that is nil.
func (s *segment) scanInTurn(
	disk *diskturn.Disk, from int64, bound logPosition, visit func(*scanner, vfs.File) (more bool, err error),
) error {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer handles.release(&s.data)
	buf := handles.blocks.get()
	defer handles.blocks.put(buf)
	scan := scanner{file: disk.File(diskturn.Search, file), end: s.size.Load(), buf: buf.b}
	for err = s.startScan(&scan, from); err == nil && scan.entry.BaseOffset < bound.offset; err = scan.next() {
		if scan.entry.LastOffset < from {
			continue
		}
		if more, err := visit(&scan, file); !more || err != nil {
			return err
		}
	}
	if err == nil || err == io.EOF {
		return nil
	}
	return s.damaged(&scan, err)
}

// damaged converts a scanner's error: it passes io.EOF on, wraps a failed read, and reports the rest as corruption.
func (s *segment) damaged(scan *scanner, err error) error {
	switch {
	case err == io.EOF:
		return err
	case isDamage(err):
		return s.corrupt(scan.pos, err)
	case errors.Is(err, io.ErrUnexpectedEOF) || isUnreadable(err):
		_ = s.corrupt(scan.pos, err) // Scrub decides whether a truncation or a transient failure caused it
	}
	return fmt.Errorf("reading %s: %w", s.path(logExt), err)
}

// isDamage reports whether a scanner's error means invalid bytes, rather than the end or a failed read.
func isDamage(err error) bool {
	var failed *readError
	return err != nil && err != io.EOF && !errors.As(err, &failed)
}

func readAt(file vfs.File, pos int64, n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := file.ReadAt(b, pos); err != nil {
		return nil, noEOF(err)
	}
	return b, nil
}

// noEOF converts io.EOF for a read of bytes that must exist.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
