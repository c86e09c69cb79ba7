package fetch

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

// Fetch versions 0 to 3 come from consumers of Kafka 0.8 to 0.10.
//
//   - Versions 0 and 1 read magic 0; versions 2 and 3 read up to magic 1. Records stored in such a format are sent from
//     the file. Newer ones are converted chunk by chunk while they are sent (KIP-283). The size of the record set is
//     announced first, and any remainder is filled with one truncated message, which clients skip. At least the first
//     batch is complete.
//   - Versions 0 to 2 have hard limits: a message that does not fit is truncated, which tells the client to ask for
//     more.
//   - Control batches are omitted. These clients cannot skip offsets that they do not see, so the fetch searches on for
//     records up to the high watermark, and waits if there are none yet.

const (
	// chunkBytes is about how much is converted at once.
	chunkBytes = 64 << 10
	// maxKeptBytes limits the converted first batches that a fetch holds until they are sent. Batches beyond it are
	// converted twice.
	maxKeptBytes = 1 << 20
)

// readableMagic is the newest format that clients of a version of Fetch read.
func readableMagic(version int16) int8 {
	switch {
	case version < 2:
		return 0
	case version < 4:
		return 1
	}
	return 2
}

// legacySlice is slice for versions 0 to 3. Records that need conversion are put in p.converted, not returned.
func (f *fetch) legacySlice(p *partitionFetch, l wholelog.Log, left int) (log.Slice, error) {
	first, hard := f.bytesRead == 0, f.client.Version < 3
	slice, err := p.fetch(l, log.FetchRequest{
		Offset: max(p.FetchOffset, p.resume), MaxBytes: left, MinOne: first || (hard && left > 0),
	})
	if err != nil || left == 0 && hard || slice.Size < max(slice.FirstBatch, 1) {
		f.bytesOver += slice.Size
		slice.Release()
		return log.Slice{}, err
	}
	magic := readableMagic(f.client.Version)
	newer, err := slice.NewerThan(magic)
	if err == nil && newer && !p.partition.Topic.Config().DownConversion {
		err = fmt.Errorf("message.downconversion.enable of the topic is false: %w", kerr.UnsupportedVersion)
	}
	if err == nil && newer {
		return log.Slice{}, f.convert(p, l, slice, left)
	}
	if err != nil {
		slice.Release()
		return log.Slice{}, err
	}
	if hard {
		slice.Size = min(slice.Size, left)
	}
	return slice, nil
}

// convert sets p.converted from a slice with newer batches. If none of them has a record for the client, it reads on.
func (f *fetch) convert(p *partitionFetch, l wholelog.Log, slice log.Slice, left int) error {
	c := &downConversion{
		handler: f.handler,
		by:      f.client,
		slice:   slice,
		magic:   readableMagic(f.client.Version),
		from:    p.FetchOffset,
	}
	keep, streams := maxKeptBytes-f.bytesKept, f.mayStream(c)
	if !streams {
		if f.bytesKept >= maxShortBytes {
			c.release()
			return nil
		}
		lease := f.handler.converting.Lease()
		lease.Grow(context.Background(), conversionMemory(slice)) // the holders wait for no client
		defer lease.Release()
		keep = 0
	}
	for {
		next, err := c.begin(keep)
		if err != nil {
			c.release()
			return conversionError(err)
		}
		if c.size > 0 {
			break
		}
		c.slice.Release()
		p.resume = next
		c.slice, err = p.fetch(l, log.FetchRequest{Offset: next, MaxBytes: left, MinOne: true})
		if err != nil || c.slice.Size == 0 {
			c.release()
			return err
		}
	}
	switch whole := c.slice.FirstBatch <= left; {
	case f.client.Version < 3 && !whole:
		c.size = min(c.size, left)
	default:
		c.size = max(c.size, c.slice.Size)
	}
	if c.left = c.size; !streams {
		c.keepOneChunk()
		f.urgent = true // waiting would not make it longer
	}
	f.bytesKept += len(c.first)
	p.converted = c
	return nil
}

// downConversion streams the records of a partition to a client that cannot read the stored format.
type downConversion struct {
	handler *Handler
	by      conversion.Client
	slice   log.Slice // owned
	magic   int8
	from    int64 // the fetch offset
	size    int   // announced to the client
	left    int   // bytes of size that are not sent yet

	first        []byte // the converted first batch; nil if it was too large to keep
	firstRecords int64
	skip         int // bytes of slice that need no conversion any more
	current      *scratch
	reserved     int64 // of Handler.streaming, for all conversions of the response
}

// scratch is the working memory of a conversion: about twice chunkBytes plus twice the largest batch.
type scratch struct {
	entries log.Entries
	down    batch.Downgrader
	out     []byte
	records int64 // converted for the current chunk
	busy    bool  // down is not done with the current entry
	ended   bool
}

// begin converts the first batch that has records for the client and sets size to the size of the result. If there is
// no such batch, size is 0 and next is the offset to continue from. A result of at most keep bytes is kept.
func (c *downConversion) begin(keep int) (next int64, err error) {
	w := c.handler.scratch.Get().(*scratch)
	defer func() { c.handler.putScratch(w) }()
	w.entries.Reset(&c.slice, 0)
	c.size, c.first, c.skip = 0, nil, 0
	for c.size == 0 {
		before := w.entries.Pos()
		b, err := w.entries.Next()
		if err == io.EOF {
			return next, nil
		}
		if err != nil {
			return 0, err
		}
		e, err := batch.ReadEntry(b)
		if err != nil {
			return 0, err
		}
		next, c.skip = e.LastOffset+1, before
		if err := w.down.Start(b, c.magic, c.from); err != nil {
			return 0, err
		}
		for done := false; !done; {
			if w.out, done, err = w.down.Next(w.out[:0], chunkBytes); err != nil {
				return 0, err
			}
			c.size += len(w.out)
			c.firstRecords = int64(w.down.Records())
			if c.size <= keep {
				c.first = append(c.first, w.out...)
			}
		}
	}
	if c.size > keep {
		c.first = nil
	} else {
		c.skip = w.entries.Pos()
	}
	return next, nil
}

// Next implements wire.Stream. A batch that is corrupt or cannot be converted ends the records. The client gets the
// error when it fetches from that offset.
func (c *downConversion) Next() ([]byte, error) {
	b, records := c.nextChunk()
	b = b[:min(len(b), c.left)]
	c.left -= len(b)
	if records > 0 {
		c.handler.conversions.Fetched(c.by, records, int64(len(b)))
	}
	return b, nil
}

// nextChunk returns the next bytes and the number of records that were converted for them.
func (c *downConversion) nextChunk() ([]byte, int64) {
	if b := c.first; b != nil {
		c.first = nil
		return b, c.firstRecords
	}
	w := c.current
	if w == nil {
		w = c.handler.scratch.Get().(*scratch)
		w.entries.Reset(&c.slice, c.skip)
		w.ended, w.busy, w.records = false, false, 0
		c.current = w
	}
	w.out, w.records = w.out[:0], 0
	for !w.ended && len(w.out) < chunkBytes {
		w.ended = w.more(c.magic, c.from) != nil
	}
	if len(w.out) == 0 {
		w.pad(c.left)
	}
	return w.out, w.records
}

// more appends converted records to out. Any error ends the stream.
func (w *scratch) more(magic int8, from int64) error {
	if !w.busy {
		b, err := w.entries.Next()
		if err != nil {
			return err
		}
		if err := w.down.Start(b, magic, from); err != nil {
			return err
		}
	}
	before := w.down.Records()
	out, done, err := w.down.Next(w.out, chunkBytes)
	w.out, w.busy = out, err == nil && !done
	w.records += int64(w.down.Records() - before)
	return err
}

// pad fills the announced size with the start of a message that is longer than the rest of the response.
func (w *scratch) pad(left int) {
	w.out = append(w.out[:0], 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff)
	w.out = binary.BigEndian.AppendUint32(w.out, uint32(max(left+1, batch.HeaderSize)))
	if n := min(left, chunkBytes); n > len(w.out) {
		w.out = append(w.out, make([]byte, n-len(w.out))...)
	}
}

func (h *Handler) putScratch(w *scratch) {
	w.entries.Release()
	w.down.Release()
	if cap(w.out) > maxKeptBytes {
		w.out = nil
	}
	h.scratch.Put(w)
}

// release frees the segment file and the scratch memory. It may be called more than once.
func (c *downConversion) release() {
	if c.current != nil {
		c.handler.putScratch(c.current)
		c.current = nil
	}
	c.slice.Release()
	if c.reserved > 0 {
		c.handler.streaming.Release(c.reserved)
		c.reserved = 0
	}
}

// conversionError maps a failed conversion to the error that the client gets.
func conversionError(err error) error {
	switch {
	case errors.Is(err, batch.ErrCodec):
		return kerr.UnsupportedCompressionType
	case errors.As(err, new(*log.CorruptError)):
		return err // its code depends on whether a repair may come
	case errors.Is(err, batch.ErrInvalid), errors.Is(err, batch.ErrCorrupt):
		return fmt.Errorf("stored batch cannot be converted: %w: %w", kerr.CorruptMessage, err)
	}
	return err
}
