package recordview

import (
	"bytes"
	"iter"
	"slices"

	"gregor/broker/internal/storage/committed"
	"gregor/internal/protocol"
	"gregor/log/batch"
)

const (
	// maxHeaders is the number of headers that a Record shows.
	maxHeaders = 1000
	// minHeaderShare keeps many headers from being cut to nothing each. The last ones are left out instead.
	minHeaderShare = 256
	// overhead is what a record or a header counts in a page's bytes besides its content.
	overhead = 32
)

// copyRecord copies at most cut bytes each of the key, the value and all headers together.
func copyRecord(partition int32, from *batch.Record, outcome committed.Outcome, cut int) protocol.Record {
	r := protocol.Record{
		Partition: partition, Offset: from.Offset, Timestamp: from.Timestamp, Transaction: string(outcome),
		Key: copyField(from.Key, cut), Value: copyField(from.Value, cut), HeaderCount: from.Headers.Len(),
	}
	if r.HeaderCount > 0 {
		r.Headers = copyHeaders(from.Headers.All(), cut)
	}
	return r
}

// copyHeaders copies at most room bytes. Headers that have to be cut come last, so that they leave room for the others.
// Readers of every release also look only at the last header to tell whether any is cut.
func copyHeaders(all iter.Seq[batch.RecordHeader], room int) (copied []protocol.Header) {
	var headers []batch.RecordHeader
	for h := range all {
		if len(headers) == maxHeaders {
			break
		}
		headers = append(headers, h)
	}
	share := headerShare(headers, room)
	for _, long := range []bool{false, true} {
		for _, h := range headers {
			if room <= 0 || long != (headerSize(h) > share) {
				continue
			}
			limit := min(room, share)
			key := copyField([]byte(h.Key), limit)
			value := copyField(h.Value, limit-len(key.Data))
			copied = append(copied, protocol.Header{Key: key, Value: value})
			room -= len(key.Data) + len(value.Data)
		}
	}
	return copied
}

func headerSize(h batch.RecordHeader) int { return len(h.Key) + len(h.Value) }

// headerShare returns the most bytes that one header may take: the long ones divide what the short ones leave.
func headerShare(headers []batch.RecordHeader, room int) int {
	sizes := make([]int, len(headers))
	for i, h := range headers {
		sizes[i] = headerSize(h)
	}
	slices.Sort(sizes)
	left := room
	for i, size := range sizes {
		if share := left / (len(sizes) - i); size > share {
			return max(share, minHeaderShare)
		}
		left -= size
	}
	return room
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
