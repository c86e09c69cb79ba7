package archive

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/klauspost/compress/zstd"

	"gregor/log/batch"
)

// Batch is an archived batch, or a message of magic 0 or 1, whose checksum is right.
type Batch struct {
	batch.Entry
	Data     []byte // valid until the next batch
	Segment  *Segment
	Position int64 // in the segment, before compression
	Marker   bool  // it ends a transaction, and has no records for consumers
	Aborted  bool
	// From is the lowest offset to use. Records below it were not asked for, or have come from another segment.
	From int64
}

// CheckSize finds a missing or truncated segment without reading it.
func (s *Segment) CheckSize() error {
	info, err := s.fs.Stat(s.Path())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return damaged(s.Path(), "the file is missing")
	case err == nil && info.Size() != s.StoredBytes:
		return damaged(s.Path(), "it has %d bytes, and was archived with %d", info.Size(), s.StoredBytes)
	}
	return err
}

// Verify reads the whole segment, and returns a *DamageError unless it is as it was archived.
func (s *Segment) Verify(ctx context.Context) error {
	if err := s.CheckSize(); err != nil {
		return err
	}
	return s.scan(ctx, func(*Batch) error { return nil })
}

// scan calls visit with each batch up to the first damage.
func (s *Segment) scan(ctx context.Context, visit func(*Batch) error) error {
	aborted, err := s.readAborted()
	if errors.Is(err, fs.ErrNotExist) {
		return damaged(s.path(abortedExt), "the file is missing")
	}
	if err != nil {
		return err
	}
	file, err := s.fs.OpenRead(s.Path())
	if errors.Is(err, fs.ErrNotExist) {
		return damaged(s.Path(), "the file is missing")
	}
	if err != nil {
		return err
	}
	defer file.Close()
	var in io.Reader = bufio.NewReaderSize(io.NewSectionReader(file, 0, s.StoredBytes), bufferBytes)
	if s.Compression == Zstd {
		decoder, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return err
		}
		defer decoder.Close()
		in = decoder
	}
	return s.scanBatches(ctx, in, aborted, visit)
}

func (s *Segment) scanBatches(ctx context.Context, in io.Reader, aborted abortedSet, visit func(*Batch) error) error {
	b, content := Batch{Segment: s}, noContent()
	for next := s.From; content.Bytes < s.Bytes; next = b.LastOffset + 1 {
		if err := ctx.Err(); err != nil {
			return err
		}
		b.Position = content.Bytes
		if err := b.read(in, next, aborted); err != nil {
			if _, disk := errors.AsType[*fs.PathError](err); disk {
				return err
			}
			if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
				err = errors.New("the file is truncated")
			}
			return damaged(s.Path(), "at byte %d, offset %d: %w", b.Position, next, err)
		}
		content.add(b.Data, b.MaxTimestamp)
		if err := visit(&b); err != nil {
			return err
		}
	}
	if content.Checksum != s.Checksum {
		return damaged(s.Path(), "its checksum is not the one in %s", s.path(manifestExt))
	}
	return nil
}

// read replaces b with the next batch, whose offsets must not be below next.
func (b *Batch) read(in io.Reader, next int64, aborted abortedSet) (err error) {
	const start = batch.MagicPos + 1
	b.Data = slices.Grow(b.Data[:0], start)[:start]
	if _, err := io.ReadFull(in, b.Data); err != nil {
		return err
	}
	size, err := batch.EntrySize(b.Data)
	if err != nil {
		return err
	}
	if size > b.Segment.LargestBatch {
		return fmt.Errorf("a batch claims %d bytes, and the largest had %d", size, b.Segment.LargestBatch)
	}
	b.Data = slices.Grow(b.Data, size-start)[:size]
	if _, err := io.ReadFull(in, b.Data[start:]); err != nil {
		return err
	}
	if b.Entry, err = verified(b.Data); err != nil {
		return err
	}
	if b.BaseOffset < next || b.LastOffset < next || b.LastOffset >= b.Segment.Next {
		return fmt.Errorf("a batch has offsets %d-%d, which is out of order", b.BaseOffset, b.LastOffset)
	}
	b.Marker, b.Aborted = false, false
	if b.Magic == 2 {
		h, err := batch.ReadHeader(b.Data)
		b.Marker, b.Aborted = h.Control(), !h.Control() && aborted.contains(&h)
		return err
	}
	return nil
}
