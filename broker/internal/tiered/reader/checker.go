package reader

import (
	"encoding/binary"
	"hash/crc32"

	"gregor/log/batch"
)

const (
	// prefixBytes is what tells the offset and size of a batch. That much is loaded of the batch after a chunk.
	prefixBytes = batch.MagicPos + 1
	// defaultMaxBatch keeps a damaged length from filling the disk. It is the default of socket.request.max.bytes.
	defaultMaxBatch = 100 << 20
)

// checker finds the valid batches at the start of a stream, without holding a whole batch in memory.
type checker struct {
	from       border
	size       int64 // of the chunk at most
	rest       int64 // of the segment, from the start of the chunk
	lastOffset int64 // of the segment
	maxBatch   int64
	more       func() ([]byte, error)

	contents
	unfinished int64 // the size of the next batch, if the chunk has no room for it

	block  []byte
	header [batch.HeaderSize]byte
}

// run sets contents, also if it returns an error for the batch after them.
//
// No checksum covers the offset of a batch, and gaps are legal. A batch after a gap therefore counts only once the
// next one has turned out to begin above it.
func (c *checker) run() error {
	c.next, c.maxTimestamp = c.from.offset, -1
	certain := c.contents
	for c.length < c.rest {
		size, err := c.readPrefix()
		if base := int64(binary.BigEndian.Uint64(c.header[:])); err == nil && base < c.next && (c.length > 0 || c.from.exact) {
			err = damaged("a batch has offset %d, but the one before it ends at offset %d", base, c.next-1)
		}
		if err != nil {
			c.contents = certain
			return err
		}
		if c.length+size > c.size {
			c.unfinished = size
			return nil
		}
		certain = c.contents
		e, err := c.readRest(int(size))
		if err != nil {
			return err
		}
		if c.add(e); e.BaseOffset <= certain.next {
			certain = c.contents
		}
	}
	return nil
}

// readPrefix begins the next batch and returns its size.
func (c *checker) readPrefix() (int64, error) {
	left := c.rest - c.length
	if left < prefixBytes {
		return 0, damaged("the segment ends with %d bytes that are not a batch", left)
	}
	if err := c.read(c.header[:prefixBytes]); err != nil {
		return 0, err
	}
	size, err := batch.EntrySize(c.header[:])
	switch {
	case err != nil:
		return 0, damageError{err}
	case int64(size) > left:
		return 0, damaged("a batch claims %d bytes, but the segment has only %d more", size, left)
	case int64(size) > c.maxBatch:
		return 0, damaged("a batch claims %d bytes, which is more than socket.request.max.bytes", size)
	}
	return int64(size), nil
}

// readRest checks the batch whose prefix has been read.
func (c *checker) readRest(size int) (batch.Entry, error) {
	header := c.header[:min(size, len(c.header))]
	if err := c.read(header[prefixBytes:]); err != nil {
		return batch.Entry{}, err
	}
	e, err := batch.ReadEntry(header)
	switch {
	case err != nil:
		return e, damageError{err}
	case e.LastOffset > c.lastOffset:
		return e, damaged("a batch ends at offset %d, but its segment at offset %d", e.LastOffset, c.lastOffset)
	case c.length == 0 && !c.from.exact && e.LastOffset != c.from.offset:
		return e, damaged("a batch ends at offset %d, but the index says %d", e.LastOffset, c.from.offset)
	}
	at, table := batch.CRCPos, crc32.MakeTable(crc32.Castagnoli)
	if e.Magic < 2 {
		at, table = batch.OverheadSize, crc32.IEEETable
	}
	sum := crc32.Checksum(header[at+crc32.Size:], table)
	for left := size - len(header); left > 0; {
		part, err := c.take(left)
		if err != nil {
			return e, err
		}
		sum, left = crc32.Update(sum, table, part), left-len(part)
	}
	if stored := binary.BigEndian.Uint32(header[at:]); stored != sum {
		return e, damaged("the batch at offset %d has the checksum %08x, but its bytes have %08x", e.BaseOffset, stored, sum)
	}
	return e, nil
}

func (c *checker) add(e batch.Entry) {
	if n := len(c.marks); n == 0 || c.length-c.marks[n-1].pos >= markBytes {
		c.marks = append(c.marks, mark{min(c.next, e.BaseOffset), c.length})
	}
	c.length += int64(e.Size)
	c.next, c.maxTimestamp = e.LastOffset+1, max(c.maxTimestamp, e.MaxTimestamp)
	h := batch.Header{Attributes: int16(binary.BigEndian.Uint16(c.header[batch.AttributesPos:]))}
	c.transactional = c.transactional || e.Magic == 2 && h.Transactional()
}

// take returns between one and n bytes.
func (c *checker) take(n int) (part []byte, err error) {
	if len(c.block) == 0 {
		c.block, err = c.more()
	}
	n = min(n, len(c.block))
	part, c.block = c.block[:n], c.block[n:]
	return part, err
}

func (c *checker) read(into []byte) error {
	for len(into) > 0 {
		part, err := c.take(len(into))
		if err != nil {
			return err
		}
		into = into[copy(into, part):]
	}
	return nil
}
