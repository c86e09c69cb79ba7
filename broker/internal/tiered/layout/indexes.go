package layout

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"gregor/broker/internal/tiered/objectstore"
)

const maxIndexesBytes = 256 << 20

// trailer follows the last index, where the plugin does not look. Batches have checksums of their own, but without
// this one a flipped bit in an index could show aborted records.
func trailer(indexes []byte) []byte {
	return binary.BigEndian.AppendUint32([]byte("CRC1"), crc32.Checksum(indexes, crc32.MakeTable(crc32.Castagnoli)))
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
	return append(joined, trailer(joined)...), ranges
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

// ReadIndexes reads all indexes with one request, and verifies their checksum unless the plugin wrote them.
func (m *Manifest) ReadIndexes(ctx context.Context, store objectstore.Store) (Indexes, error) {
	key, size := m.Segment.Indexes(), m.Indexes.Size()
	data, err := objectstore.ReadAll(ctx, store, key, size+trailerBytes)
	if err != nil {
		return Indexes{}, err
	}
	if n := int64(len(data)); n < size || n > size && !bytes.Equal(data[size:], trailer(data[:size])) {
		return Indexes{}, fmt.Errorf("%s is damaged: its size or its checksum is wrong", key)
	}
	var parts [5][]byte
	for i, r := range m.Indexes.all() {
		if r.Size > 0 {
			parts[i] = slices.Clip(data[r.Position : r.Position+r.Size])
		}
	}
	return Indexes{parts[0], parts[1], parts[2], parts[3], parts[4]}, nil
}
