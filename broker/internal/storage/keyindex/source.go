package keyindex

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskturn"
)

const (
	// identitySize is the beginning of a batch that the digest covers. In every format it has the offset, the size and
	// the checksum.
	identitySize = batch.AttributesPos
	chunkSize    = 256 << 10
	pageSize     = 4 << 10
)

// errGone means that a segment has been replaced or has no readable records, which the next round will see.
var errGone = errors.New("the segment is gone")

// source reads the batches of a segment by position.
type source struct {
	slice log.Slice
	end   int64
	pace  func() error // called before each read

	buffer []byte
	at     int64 // the position of buffer
}

// open starts on a segment. It also reads above the high watermark, since a truncation changes the segment's id.
func (s *source) open(l *log.Log, id log.SegmentID) error {
	reader := diskturn.Reader{Work: diskturn.KeyIndex}
	read, err := l.Fetch(log.FetchRequest{
		Offset: max(id.Base(), l.StartOffset()), MaxBytes: math.MaxInt, Limit: log.ToLogEnd, MinOne: true,
		InTurn: true, Reader: reader,
	})
	s.slice = read.Slice
	if errors.Is(err, log.ErrOffsetOutOfRange) || err == nil && s.slice.Segment() != id {
		s.close()
		return errGone
	}
	s.end, s.buffer = s.slice.Pos+int64(s.slice.Size), s.buffer[:0]
	return err
}

func (s *source) close() { s.slice.Release() }

// peek returns n bytes, which are valid until the next call. If it has to read, it reads at least ahead bytes.
func (s *source) peek(pos int64, n, ahead int) ([]byte, error) {
	if int64(n) > s.end-pos {
		return nil, fmt.Errorf("the batch at byte %d: %w", pos, batch.ErrShort)
	}
	if pos < s.at || pos+int64(n) > s.at+int64(len(s.buffer)) {
		if err := s.pace(); err != nil {
			return nil, err
		}
		size := int(min(int64(max(n, ahead)), s.end-pos))
		s.buffer, s.at = slices.Grow(s.buffer[:0], size)[:size], pos
		if got, err := s.slice.File.ReadAt(s.buffer, pos); got < size {
			s.buffer = s.buffer[:0]
			return nil, fmt.Errorf("reading byte %d of the segment: %w", pos, err)
		}
	}
	return s.buffer[pos-s.at:][:n], nil
}

// batchAt returns a whole batch whose checksum is right.
func (s *source) batchAt(pos int64) ([]byte, batch.Entry, error) {
	b, err := s.peek(pos, identitySize, chunkSize)
	if err != nil {
		return nil, batch.Entry{}, err
	}
	size, err := batch.EntrySize(b)
	if err == nil {
		b, err = s.peek(pos, size, max(chunkSize, size+identitySize))
	}
	if err == nil {
		err = batch.Verify(b)
	}
	if err != nil {
		return nil, batch.Entry{}, fmt.Errorf("byte %d of the segment: %w", pos, err)
	}
	entry, err := batch.ReadEntry(b)
	return b, entry, err
}

// matches reports whether the segment has exactly the batches from which a chunk was built.
func (s *source) matches(h *header) (bool, error) {
	if h.End > s.end {
		return false, nil
	}
	digest, pos := sha256.New(), h.Pos
	for ahead := 0; pos+identitySize <= h.End; {
		b, err := s.peek(pos, identitySize, ahead)
		if err != nil {
			return false, err
		}
		size, err := batch.EntrySize(b)
		if err != nil {
			return false, nil
		}
		digest.Write(b)
		if pos, ahead = pos+int64(size), 0; size < pageSize { // only then does reading ahead save more than it costs
			ahead = chunkSize
		}
	}
	return pos == h.End && [sha256.Size]byte(digest.Sum(nil)) == h.Digest, nil
}
