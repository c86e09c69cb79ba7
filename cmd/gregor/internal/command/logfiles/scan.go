package logfiles

import (
	"fmt"
	"io"
	"os"

	"gregor/log"
	"gregor/log/batch"
)

// checkedBatch is a batch, or a message of magic 0 or 1, whose checksum and records are in order.
type checkedBatch struct {
	batch.Entry
	position int64
	header   batch.Header
	records  int64
	data     []byte // valid until the next batch
}

// scanner checks segments one after the other.
type scanner struct {
	reader  batch.Reader
	current checkedBatch
	next    int64 // the lowest offset that may follow
}

// scan calls visit with each batch up to the first damage, which it returns as a *log.CorruptError.
func (s *scanner) scan(seg segment, visit func(*checkedBatch) error) error {
	file, err := os.Open(seg.path)
	if err != nil {
		return err
	}
	defer file.Close()
	return s.scanFile(file, seg, visit)
}

func (s *scanner) scanFile(file io.ReaderAt, seg segment, visit func(*checkedBatch) error) error {
	if !seg.follows || s.next < seg.base {
		s.next = seg.base
	}
	// SurveySegment compares the checksum first, so a damaged size field never causes an allocation.
	_, err := log.SurveySegment(file, seg.path, 0, seg.size, true, func(e *log.Surveyed) error {
		data, err := e.Bytes(e.Size)
		if err != nil {
			return fmt.Errorf("reading %s at byte %d: %w", seg.path, e.Pos, err)
		}
		s.current = checkedBatch{Entry: e.Entry, position: e.Pos, data: data}
		if err := s.check(&s.current); err != nil {
			s.next = 0 // a damaged offset must not discredit the following segments
			return &log.CorruptError{File: seg.path, Pos: e.Pos, Err: err}
		}
		return visit(&s.current)
	})
	return err
}

// check decodes and counts the records. It also checks the offsets, which no checksum covers.
func (s *scanner) check(b *checkedBatch) error {
	if b.BaseOffset < s.next {
		return fmt.Errorf("the batch has offset %d, but the data or file name before it requires %d or more",
			b.BaseOffset, s.next)
	}
	if err := s.reader.Reset(b.data, 0); err != nil {
		return err
	}
	b.header = s.reader.Header()
	var record batch.Record
	for s.reader.Next(&record) {
		if record.Offset < s.next || record.Offset > b.LastOffset {
			return fmt.Errorf("a record has offset %d, which is not between %d and %d", record.Offset, s.next, b.LastOffset)
		}
		if b.records == 0 && b.Magic < 2 {
			b.BaseOffset = record.Offset // a compressed message set states only its last offset
		}
		s.next = record.Offset + 1
		b.records++
	}
	s.next = b.LastOffset + 1
	return s.reader.Err()
}
