package delivery

import (
	"encoding/binary"
	"strconv"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/log/batch"
)

// timestampHeader has the timestamp that a delivered record had in its source, in milliseconds as text.
const timestampHeader = "gregor-original-timestamp"

// recordOverhead is the most that a record takes in a batch beyond the size of its payload.
const recordOverhead = 64

// A payload is a record in one allocation: its key, value and timestamp, and the key and value of each header that is
// delivered with it. Lengths are as in a batch. It is never stored.

func appendPayload(b []byte, r *batch.Record) []byte {
	b = appendField(appendField(b, r.Key), r.Value)
	b = binary.AppendVarint(b, r.Timestamp)
	for h := range r.Headers.All() {
		if h.Key != timestampHeader && !duetime.IsHeader(h.Key) { // they would delay the record again in a chain
			b = append(binary.AppendVarint(b, int64(len(h.Key))), h.Key...)
			b = appendField(b, h.Value)
		}
	}
	return b
}

func appendField(b, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(b, -1)
	}
	return append(binary.AppendVarint(b, int64(len(field))), field...)
}

func cutField(b []byte) (field, rest []byte) {
	size, n := binary.Varint(b)
	if b = b[n:]; size < 0 {
		return nil, b
	}
	return b[:size], b[size:]
}

func keyOf(payload []byte) []byte {
	key, _ := cutField(payload)
	return key
}

// encoder turns payloads into the records of a batch.
type encoder struct {
	batch.Builder
	headers []batch.RecordHeader
	text    []byte
}

func (e *encoder) add(payload []byte, now int64) {
	key, rest := cutField(payload)
	value, rest := cutField(rest)
	timestamp, n := binary.Varint(rest)
	e.headers = e.headers[:0]
	for rest = rest[n:]; len(rest) > 0; {
		var name, value []byte
		name, rest = cutField(rest)
		value, rest = cutField(rest)
		e.headers = append(e.headers, batch.RecordHeader{Key: string(name), Value: value})
	}
	e.text = strconv.AppendInt(e.text[:0], timestamp, 10)
	e.headers = append(e.headers, batch.RecordHeader{Key: timestampHeader, Value: e.text})
	e.Append(now, key, value, e.headers...)
}
