package protocol

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// Record is a copy of a stored record, in which long fields are cut.
type Record struct {
	Partition   int32    `json:"partition"`
	Offset      int64    `json:"offset,string"`
	Timestamp   int64    `json:"timestamp,string"` // milliseconds since 1970; -1 if it has none
	Key         Field    `json:"key"`
	Value       Field    `json:"value"`
	Headers     []Header `json:"headers,omitempty"`
	HeaderCount int      `json:"header_count,omitempty"` // more than len(Headers) if some are left out
	Transaction string   `json:"transaction,omitempty"`  // committed, aborted or pending
	// DecodedKey and DecodedValue are set if Source.Decode asks for them, and the field names a schema.
	DecodedKey   *Decoded `json:"decoded_key,omitempty"`
	DecodedValue *Decoded `json:"decoded_value,omitempty"`
}

// HeadersCut reports whether any part of the headers is left out.
func (r *Record) HeadersCut() bool {
	n := len(r.Headers)
	return n < r.HeaderCount || n > 0 && (r.Headers[n-1].Key.Cut() || r.Headers[n-1].Value.Cut())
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

// IsBinary reports whether data is shown as hex or base64.
func IsBinary(data []byte) bool {
	return !utf8.Valid(data) ||
		bytes.ContainsFunc(data, func(r rune) bool { return r < ' ' && !strings.ContainsRune("\n\r\t\x1b", r) })
}

// Header is a header of a Record.
type Header struct {
	Key   Field `json:"key"`
	Value Field `json:"value"`
}

// Decoded is a key or a value that names a schema. It has either the JSON and the schema, or a problem.
type Decoded struct {
	JSON    Field   `json:"json"`
	Schema  *Schema `json:"schema,omitempty"`
	Problem string  `json:"problem,omitempty"`
	// RecordName is that of the type of a key, in a search with EveryEncoding.
	RecordName string `json:"record_name,omitempty"`
	// Times are the first dates and timestamps, which JSON has as numbers.
	Times []DecodedTime `json:"times,omitempty"`
}

// DecodedTime says what a number in a decoded key or value stands for.
type DecodedTime struct {
	Field  string `json:"field"`
	Number int64  `json:"number,string"`
	Text   string `json:"text"`
}

// Schema identifies the schema of a key or a value.
type Schema struct {
	ID      int    `json:"id,omitempty"`
	GUID    string `json:"guid,omitempty"` // only if the record names it
	Type    string `json:"type"`
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
}
