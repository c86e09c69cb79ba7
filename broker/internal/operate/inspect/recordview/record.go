package recordview

import (
	"bytes"

	"gregor/broker/internal/storage/committed"
	"gregor/log/batch"
)

const (
	// maxHeaders is the number of headers that a Record shows.
	maxHeaders = 1000
	// overhead is what a record or a header counts in a page's bytes besides its content.
	overhead = 32
)

// Record is a copy of a stored record, in which long fields are cut.
type Record struct {
	Partition   int32             `json:"partition"`
	Offset      int64             `json:"offset,string"`
	Timestamp   int64             `json:"timestamp,string"` // milliseconds since 1970; -1 if it has none
	Key         Field             `json:"key"`
	Value       Field             `json:"value"`
	Headers     []Header          `json:"headers,omitempty"`
	HeaderCount int               `json:"header_count,omitempty"` // more than len(Headers) if some are left out
	Transaction committed.Outcome `json:"transaction,omitempty"`
	// DecodedKey and DecodedValue are set if Source.Decode asks for them, and the field names a schema.
	DecodedKey   *Decoded `json:"decoded_key,omitempty"`
	DecodedValue *Decoded `json:"decoded_value,omitempty"`
}

// Field is the beginning of a key or a value.
type Field struct {
	Data []byte `json:"data"` // nil is null
	Size int    `json:"size"` // of the whole
}

// Cut reports whether Data is only the beginning.
func (f Field) Cut() bool { return len(f.Data) < f.Size }

// Null reports whether the field is null, which is not the same as empty.
func (f Field) Null() bool { return f.Data == nil }

// Header is a header of a Record.
type Header struct {
	Key   Field `json:"key"`
	Value Field `json:"value"`
}

// HeadersCut reports whether any part of the headers is left out.
func (r *Record) HeadersCut() bool {
	n := len(r.Headers)
	return n < r.HeaderCount || n > 0 && (r.Headers[n-1].Key.Cut() || r.Headers[n-1].Value.Cut())
}

// copyRecord copies at most cut bytes each of the key, the value and all headers together.
func copyRecord(partition int32, from *batch.Record, outcome committed.Outcome, cut int) Record {
	r := Record{
		Partition: partition, Offset: from.Offset, Timestamp: from.Timestamp, Transaction: outcome,
		Key: copyField(from.Key, cut), Value: copyField(from.Value, cut), HeaderCount: from.Headers.Len(),
	}
	for h := range from.Headers.All() {
		if cut <= 0 || len(r.Headers) == maxHeaders {
			break
		}
		key := copyField([]byte(h.Key), cut)
		value := copyField(h.Value, cut-len(key.Data))
		r.Headers = append(r.Headers, Header{key, value})
		cut -= len(key.Data) + len(value.Data)
	}
	return r
}

func copyField(data []byte, cut int) Field {
	return Field{Data: bytes.Clone(data[:min(len(data), cut)]), Size: len(data)}
}

// size is what the record counts in a page's bytes.
func (r *Record) size() int {
	n := overhead + len(r.Key.Data) + len(r.Value.Data) + r.DecodedKey.size() + r.DecodedValue.size()
	for _, h := range r.Headers {
		n += overhead + len(h.Key.Data) + len(h.Value.Data)
	}
	return n
}
