package produce

import (
	"bytes"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Together the chunks hold enough for the five requests that an idempotent producer may have in flight.
const (
	chunkCount   = 64
	chunkRecords = 1024
	chunkBytes   = 128 << 10
)

// chunk holds copies of records until they are acknowledged. A Sender reuses a fixed number of chunks, which bounds
// its memory and avoids an allocation for each record.
type chunk struct {
	records []kgo.Record
	data    []byte
	// pending goes down with each response, and up by the number of records once the chunk is full. Whoever brings
	// it to zero frees the chunk.
	pending atomic.Int32
	promise func(*kgo.Record, error)
}

func (c *chunk) reset() {
	if c.data == nil {
		c.records, c.data = make([]kgo.Record, 0, chunkRecords), make([]byte, 0, chunkBytes)
	}
	c.records, c.data = c.records[:0], c.data[:0]
}

func (c *chunk) hasRoom(size int) bool {
	return len(c.records) == 0 || len(c.records) < chunkRecords && len(c.data)+size <= chunkBytes
}

func (c *chunk) add(r *kgo.Record) *kgo.Record {
	c.records = append(c.records, *r)
	added := &c.records[len(c.records)-1]
	added.Key, added.Value = c.clone(r.Key), c.clone(r.Value)
	return added
}

func (c *chunk) clone(b []byte) []byte {
	start := len(c.data)
	if b == nil || start+len(b) > chunkBytes {
		return bytes.Clone(b)
	}
	c.data = append(c.data, b...)
	return c.data[start:]
}
