package protocol

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
)

// An answer is JSON. If its question has asked for packed records, those follow in binary, after a NUL, which no JSON
// contains. As JSON, the records of a search would cost several times as much as finding them.

// Packer is an answer whose records may follow its JSON.
type Packer interface {
	// Pack returns the answer without the records that are to be packed, and those records.
	Pack() (rest any, records []Record)
}

// Unpacker is a pointer to a Packer.
type Unpacker interface {
	// Unpack adds the packed records to the rest, which has been decoded.
	Unpack([]Record) error
}

// EncodeAnswer returns the body of a QuestionResponse.
func EncodeAnswer(answer any) ([]byte, error) {
	var records []Record
	if p, ok := answer.(Packer); ok {
		answer, records = p.Pack()
	}
	body, err := json.Marshal(answer)
	if err != nil || len(records) == 0 {
		return body, err
	}
	size := len(body)
	for i := range records {
		size += packedOverhead + len(records[i].Key.Data) + len(records[i].Value.Data)
	}
	body = append(make([]byte, 0, size), body...)
	body = kbin.AppendVarint(append(body, 0), int32(len(records)))
	for i := range records {
		body = appendRecord(body, &records[i])
	}
	return body, nil
}

// DecodeAnswer is the inverse of EncodeAnswer. Packed records refer to body.
func DecodeAnswer(body []byte, answer any) error {
	u, ok := answer.(Unpacker)
	if !ok {
		return json.Unmarshal(body, answer)
	}
	text, packed, found := bytes.Cut(body, []byte{0})
	if err := json.Unmarshal(text, answer); err != nil || !found {
		return err
	}
	r := kbin.Reader{Src: packed}
	count := r.VarintArrayLen()
	if count < 0 || int(count) > len(packed)/minPackedRecord {
		return fmt.Errorf("%d records cannot be in %d bytes", count, len(packed))
	}
	records := make([]Record, count)
	for i := range records {
		readRecord(&r, &records[i])
	}
	if !r.Ok() || len(r.Src) > 0 {
		return errors.New("the packed records are malformed")
	}
	return u.Unpack(records)
}

// A packed record takes at least minPackedRecord bytes, and usually less than packedOverhead besides its key and value.
const (
	minPackedRecord = 10
	packedOverhead  = 32
)

// appendRecord leaves out what is decoded, so a question that asks for that must not ask for packed records.
func appendRecord(b []byte, r *Record) []byte {
	b = kbin.AppendVarint(b, r.Partition)
	b = kbin.AppendVarlong(b, r.Offset)
	b = kbin.AppendVarlong(b, r.Timestamp)
	b = kbin.AppendVarintString(b, r.Transaction)
	b = appendField(appendField(b, r.Key), r.Value)
	b = kbin.AppendVarint(b, int32(r.HeaderCount))
	b = kbin.AppendVarint(b, int32(len(r.Headers)))
	for _, h := range r.Headers {
		b = appendField(appendField(b, h.Key), h.Value)
	}
	return b
}

func appendField(b []byte, f Field) []byte {
	return kbin.AppendVarintBytes(kbin.AppendVarint(b, int32(f.Size)), f.Data)
}

func readRecord(from *kbin.Reader, r *Record) {
	r.Partition, r.Offset, r.Timestamp = from.Varint(), from.Varlong(), from.Varlong()
	r.Transaction = from.VarintString()
	r.Key, r.Value = readField(from), readField(from)
	r.HeaderCount = int(from.Varint())
	for n := from.VarintArrayLen(); n > 0 && from.Ok(); n-- {
		r.Headers = append(r.Headers, Header{Key: readField(from), Value: readField(from)})
	}
}

func readField(from *kbin.Reader) Field {
	size := int(from.Varint())
	return Field{Data: from.VarintBytes(), Size: size}
}
