package recordio

import (
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/schema/schemaclient"
)

// Decoded is a key or a value as its schema reads it. The zero value stands for one without a schema.
type Decoded struct {
	JSON    []byte
	Schema  *schemaclient.Identity
	Problem string // why there is no JSON
}

// Decoder decodes the key or the value of a record. An error ends the write.
type Decoder func(*kgo.Record, schemaclient.Part) (Decoded, error)

// SetDecoder makes w print decoded keys and values in place of their bytes.
func (w *Writer) SetDecoder(d Decoder) { w.decode = d }

// decodedJSON is a record whose key and value may be any JSON. They hide those of the embedded record.
type decodedJSON struct {
	*JSON
	Key         any                    `json:"key,omitempty"`
	KeySchema   *schemaclient.Identity `json:"key_schema,omitempty"`
	KeyError    string                 `json:"key_error,omitempty"`
	Value       any                    `json:"value,omitempty"`
	ValueSchema *schemaclient.Identity `json:"value_schema,omitempty"`
	ValueError  string                 `json:"value_error,omitempty"`
}

// writeDecoded decodes a record and prints it.
func (w *Writer) writeDecoded(r *kgo.Record) error {
	var key Decoded
	value, err := w.decode(r, schemaclient.Value)
	if err == nil && w.printsKeys() {
		key, err = w.decode(r, schemaclient.Key)
	}
	if err != nil {
		_ = w.out.Flush() // so that the output ends with a whole line
		return err
	}
	shown := *r
	if key.JSON != nil {
		shown.Key = key.JSON
	}
	if value.JSON != nil {
		shown.Value = value.JSON
	}
	if w.format != terminal.JSON {
		return w.writePlain(&shown)
	}
	w.scratch.Set(&shown)
	return w.encode(&decodedJSON{
		JSON: &w.scratch,
		Key:  key.or(w.scratch.Key), KeySchema: key.Schema, KeyError: key.Problem,
		Value: value.or(w.scratch.Value), ValueSchema: value.Schema, ValueError: value.Problem,
	})
}

func (w *Writer) printsKeys() bool {
	return w.format == terminal.JSON || w.separator != nil ||
		slices.ContainsFunc(w.template.parts, func(p templatePart) bool { return p.field == 'k' || p.field == 'K' })
}

// or returns the JSON of d, or else the text of a pair, or nil if that has base64 instead.
func (d Decoded) or(plain **text) any {
	switch {
	case d.JSON != nil:
		return json.RawMessage(d.JSON)
	case plain != nil:
		return plain
	}
	return nil
}
