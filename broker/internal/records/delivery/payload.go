package delivery

import (
	"encoding/binary"
	"strconv"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/storage/committed"
	"gregor/log/batch"
)

// timestampHeader has the timestamp that a delivered record had in its source, in milliseconds as text.
const timestampHeader = "gregor-original-timestamp"

// recordOverhead is the most that a record takes in a batch beyond the size of its payload.
const recordOverhead = 64

// A payload is a record in one allocation: its key, value and timestamp, and the key and value of each header that is
// delivered with it. Lengths are as in a batch. It is never stored.
//
// A brief payload has the length inLog in place of its value, followed by the value's place in the log.
const inLog = -2

func appendPayload(b []byte, r *batch.Record) []byte {
	return appendRest(appendField(appendField(b, r.Key), r.Value), r)
}

func appendBrief(b []byte, r *batch.Record, at committed.Place) []byte {
	b = binary.AppendVarint(appendField(b, r.Key), inLog)
	for _, n := range [...]uint32{at.Pos, at.Size, at.Checksum} {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return appendRest(b, r)
}

// cutBrief returns the place of a brief payload's value, and what follows it. It reports false for a whole payload.
func cutBrief(payload []byte) (at committed.Place, rest []byte, ok bool) {
	_, rest = cutField(payload)
	size, n := binary.Varint(rest)
	if size != inLog {
		return at, nil, false
	}
	rest = rest[n:]
	for _, field := range [...]*uint32{&at.Pos, &at.Size, &at.Checksum} {
		*field, rest = binary.BigEndian.Uint32(rest), rest[4:]
	}
	return at, rest, true
}

// appendRest appends what follows the value.
func appendRest(b []byte, r *batch.Record) []byte {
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
