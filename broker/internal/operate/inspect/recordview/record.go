package recordview

import (
	"bytes"

	"gregor/broker/internal/storage/committed"
	"gregor/internal/protocol"
	"gregor/log/batch"
)

const (
	// maxHeaders is the number of headers that a Record shows.
	maxHeaders = 1000
	// overhead is what a record or a header counts in a page's bytes besides its content.
	overhead = 32
)

// copyRecord copies at most cut bytes each of the key, the value and all headers together.
func copyRecord(partition int32, from *batch.Record, outcome committed.Outcome, cut int) protocol.Record {
	r := protocol.Record{
		Partition: partition, Offset: from.Offset, Timestamp: from.Timestamp, Transaction: string(outcome),
		Key: copyField(from.Key, cut), Value: copyField(from.Value, cut), HeaderCount: from.Headers.Len(),
	}
	for h := range from.Headers.All() {
		if cut <= 0 || len(r.Headers) == maxHeaders {
			break
		}
		key := copyField([]byte(h.Key), cut)
		value := copyField(h.Value, cut-len(key.Data))
		r.Headers = append(r.Headers, protocol.Header{Key: key, Value: value})
		cut -= len(key.Data) + len(value.Data)
	}
	return r
}

func copyField(data []byte, cut int) protocol.Field {
	return protocol.Field{Data: bytes.Clone(data[:min(len(data), cut)]), Size: len(data)}
}

// recordSize is what the record counts in a page's bytes.
func recordSize(r *protocol.Record) int {
	n := overhead + len(r.Key.Data) + len(r.Value.Data) + decodedSize(r.DecodedKey) + decodedSize(r.DecodedValue)
	for _, h := range r.Headers {
		n += overhead + len(h.Key.Data) + len(h.Value.Data)
	}
	return n
}
