package recordio

import (
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// JSON is a record in the form that encoding/json writes out.
type JSON struct {
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"`
	pair
	Headers []pair `json:"headers"`
}

// pair is the key and value of a record or header. A text field is omitted if its base64 field is used, and is null
// if it points to a nil pointer.
type pair struct {
	Key         **text `json:"key,omitempty"`
	KeyBase64   []byte `json:"key_base64,omitempty"`
	Value       **text `json:"value,omitempty"`
	ValueBase64 []byte `json:"value_base64,omitempty"`

	key, value field
}

// text is written as a JSON string, where a plain []byte would be written as base64.
type text []byte

// MarshalText implements encoding.TextMarshaler.
func (t *text) MarshalText() ([]byte, error) { return *t, nil }

// field holds what the pointers of a pair point to, so that setting them allocates nothing.
type field struct {
	text     text
	nullable *text
}

func (f *field) set(b []byte) (asText **text, asBase64 []byte) {
	if !utf8.Valid(b) {
		return nil, b
	}
	f.text, f.nullable = b, nil
	if b != nil {
		f.nullable = &f.text
	}
	return &f.nullable, nil
}

func (p *pair) set(key, value []byte) {
	p.Key, p.KeyBase64 = p.key.set(key)
	p.Value, p.ValueBase64 = p.value.set(value)
}

// Set makes j refer to r. A record without a topic is written without a partition too.
func (j *JSON) Set(r *kgo.Record) {
	j.Topic, j.Partition, j.Offset, j.Timestamp = r.Topic, nil, r.Offset, -1
	if r.Topic != "" {
		j.Partition = &r.Partition
	}
	if !r.Timestamp.IsZero() {
		j.Timestamp = r.Timestamp.UnixMilli()
	}
	j.set(r.Key, r.Value)
	if j.Headers == nil || cap(j.Headers) < len(r.Headers) {
		j.Headers = make([]pair, len(r.Headers))
	}
	j.Headers = j.Headers[:len(r.Headers)]
	for i, h := range r.Headers {
		j.Headers[i].set([]byte(h.Key), h.Value)
	}
}
