package tierlog

import (
	"errors"
	"io"
)

// ErrNotClosed means that a segment is still active, or reaches above the last stable offset.
var ErrNotClosed = errors.New("the segment is not closed and stable")

// Export reads the batches of a closed segment for a copy. It returns no byte of a batch that it has not verified.
type Export interface {
	io.ReadCloser
	Extent() Extent
	// Finish describes what was read, which must be everything. It fails if the segment has changed meanwhile.
	Finish() (Exported, error)
}

// Extent is the part of a log that an Export reads.
type Extent struct {
	Start, Next int64
	Bytes       int64
}

// Exported has the files that go with the batches, in Kafka's formats. Offsets in the indexes are relative to Start.
type Exported struct {
	MaxTimestamp int64 // if the batches have none, the time at which they were written
	LastBatchCRC uint32

	OffsetIndex, TimeIndex, TxnIndex []byte
	// Snapshot and Epochs are as in a Seed at Next.
	Snapshot, Epochs []byte
}
