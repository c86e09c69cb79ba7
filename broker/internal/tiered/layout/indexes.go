package layout

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"gregor/broker/internal/tiered/objectstore"
)

const maxIndexesBytes = 256 << 20

// trailer follows the last index, where the plugin does not look. Batches have checksums of their own, but without
// this one a flipped bit in an index could show aborted records.
func trailer(sum uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte("CRC1"), sum)
}

func updateSum(sum uint32, data []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), data)
}

const trailerBytes = 8

// Indexes are the files that go with a segment, in Kafka's formats. Transaction is empty if nothing was aborted.
type Indexes struct {
	Offset, Timestamp, ProducerSnapshot, LeaderEpoch, Transaction []byte
}

// Range is a part of the indexes object.
type Range struct {
	Position int64 `json:"position"`
	Size     int64 `json:"size"`
}

// IndexRanges says where each index is.
type IndexRanges struct {
	Offset           Range  `json:"offset"`
	Timestamp        Range  `json:"timestamp"`
	ProducerSnapshot Range  `json:"producerSnapshot"`
	LeaderEpoch      Range  `json:"leaderEpoch"`
	Transaction      *Range `json:"transaction"`
}

func (x Indexes) join() ([]byte, IndexRanges) {
	var last Range
	next := func(index []byte) Range {
		last = Range{last.Position + last.Size, int64(len(index))}
		return last
	}
	ranges := IndexRanges{next(x.Offset), next(x.Timestamp), next(x.ProducerSnapshot), next(x.LeaderEpoch), nil}
	if len(x.Transaction) > 0 {
		ranges.Transaction = new(next(x.Transaction))
	}
	joined := slices.Concat(x.Offset, x.Timestamp, x.ProducerSnapshot, x.LeaderEpoch, x.Transaction)
	return append(joined, trailer(updateSum(0, joined))...), ranges
}

func (x IndexRanges) all() [5]Range {
	all := [5]Range{x.Offset, x.Timestamp, x.ProducerSnapshot, x.LeaderEpoch}
	if x.Transaction != nil {
		all[4] = *x.Transaction
	}
	return all
}

// Size is that of all indexes together.
func (x IndexRanges) Size() (size int64) {
	for _, r := range x.all() {
		size = max(size, r.Position+r.Size)
	}
	return size
}

func (x IndexRanges) check() error {
	for _, r := range x.all() {
		if r.Position < 0 || r.Size < 0 || r.Size > maxIndexesBytes-r.Position {
			return fmt.Errorf("an index of %d bytes at position %d is outside the limit of %d MiB for a segment",
				r.Size, r.Position, maxIndexesBytes>>20)
		}
	}
	return nil
}

// OpenIndexes streams the m.Indexes.Size() bytes of all indexes. If their checksum is wrong, the stream ends with
// objectstore.ErrDamaged instead of io.EOF. Those that the plugin wrote have no checksum.
func (m *Manifest) OpenIndexes(ctx context.Context, store objectstore.Store) (io.ReadCloser, error) {
	body, err := store.Get(ctx, m.Segment.Indexes(), 0, -1)
	if err != nil {
		return nil, err
	}
	return &checkedIndexes{ReadCloser: body, key: m.Segment.Indexes(), left: m.Indexes.Size()}, nil
}

type checkedIndexes struct {
	io.ReadCloser
	key  string
	left int64
	sum  uint32
	end  error
}

func (c *checkedIndexes) Read(p []byte) (int, error) {
	if c.left == 0 {
		if c.end == nil {
			c.end = c.readTrailer()
		}
		return 0, c.end
	}
	n, err := c.ReadCloser.Read(p[:min(int64(len(p)), c.left)])
	c.left, c.sum = c.left-int64(n), updateSum(c.sum, p[:n])
	if err != io.EOF {
		return n, err
	} else if c.left > 0 {
		return n, fmt.Errorf("%s is too short: %w", c.key, objectstore.ErrDamaged)
	}
	return n, nil
}

func (c *checkedIndexes) readTrailer() error {
	rest, err := io.ReadAll(io.LimitReader(c.ReadCloser, trailerBytes+1))
	if err == nil && len(rest) > 0 && !bytes.Equal(rest, trailer(c.sum)) {
		return fmt.Errorf("%s has a wrong checksum: %w", c.key, objectstore.ErrDamaged)
	}
	return cmp.Or(err, io.EOF)
}

// ReadIndexes reads and verifies all indexes with one request.
func (m *Manifest) ReadIndexes(ctx context.Context, store objectstore.Store) (Indexes, error) {
	body, err := m.OpenIndexes(ctx, store)
	if err != nil {
		return Indexes{}, err
	}
	defer body.Close()
	data, err := io.ReadAll(body)
	if err != nil {
		return Indexes{}, err
	}
	var parts [5][]byte
	for i, r := range m.Indexes.all() {
		if r.Size > 0 {
			parts[i] = slices.Clip(data[r.Position : r.Position+r.Size])
		}
	}
	return Indexes{parts[0], parts[1], parts[2], parts[3], parts[4]}, nil
}
