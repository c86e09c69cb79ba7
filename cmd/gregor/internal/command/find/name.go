package find

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
	"gregor/internal/schema/recordjson"
	"gregor/internal/schema/schemaclient"
)

// keyName is a key as the user has given it.
type keyName struct {
	text []byte
	json []byte // in its canonical spelling; nil if the text is not JSON
}

func newKeyName(text []byte) keyName { return keyName{text, recordjson.Canonical(nil, text)} }

// names reports whether a record's key has exactly these bytes, or is decoded to exactly this string or JSON value.
func (n keyName) names(r *protocol.Record) bool {
	if !r.Key.Null() && bytes.Equal(r.Key.Data, n.text) {
		return true
	}
	d := decodedKey(r)
	if d == nil {
		return false
	}
	var text *string
	if json.Unmarshal(d.JSON.Data, &text) == nil && text != nil && *text == string(n.text) {
		return true
	}
	return n.json != nil && bytes.Equal(recordjson.Canonical(nil, d.JSON.Data), n.json)
}

// decodedKey returns nil unless a schema has decoded the key.
func decodedKey(r *protocol.Record) *protocol.Decoded {
	if d := r.DecodedKey; d != nil && d.Schema != nil {
		return d
	}
	return nil
}

// decodeKey does with the foreign registry what a broker does with its own.
func (s *search) decodeKey(ctx context.Context, topic string, r *protocol.Record) {
	field := schemaclient.Field{Topic: topic, Part: schemaclient.Key, Data: r.Key.Data}
	for _, h := range r.Headers {
		if string(h.Key.Data) == schemaclient.Key.Header() {
			field.Header = h.Value.Data
		}
	}
	text, schema, err := s.foreign.Decode(ctx, field)
	switch {
	case text != nil:
		r.DecodedKey = &protocol.Decoded{
			JSON: protocol.Field{Data: text, Size: len(text)}, RecordName: s.foreign.RecordName(ctx, field),
			Schema: &protocol.Schema{ID: schema.ID},
		}
	case r.Value.Null():
	case err != nil:
		s.opaque.Add(protocol.UndecodedKey(r.Key.Data, err))
	case protocol.IsBinary(r.Key.Data):
		s.opaque.Add(protocol.OpaqueKeys{Binary: fmt.Sprintf("%.32x", r.Key.Data)})
	}
}

// isOneKey reports whether the places may be encodings of one key. They are not if schemas decode them to different
// values, or to records with different names.
func isOneKey(places []*place) bool {
	values, names := map[string]bool{}, map[string]bool{}
	for _, p := range places {
		if d := p.decoded; d != nil {
			values[string(recordjson.Canonical(nil, d.JSON.Data))] = true
			if d.RecordName != "" && bytes.HasPrefix(d.JSON.Data, []byte("{")) {
				names[d.RecordName] = true
			}
		}
	}
	return len(values) <= 1 && len(names) <= 1
}

// keyChoices returns the flag that names each of the keys of some places, with what tells them apart.
func keyChoices(places []*place) string {
	var choices []string
	for _, p := range places {
		key := p.last().Key.Data
		shown := string(key)
		if d := p.decoded; d != nil {
			shown = strings.TrimSpace(d.RecordName + " " + string(d.JSON.Data))
		}
		choices = append(choices, fmt.Sprintf("--key-hex %s for %s", hex.EncodeToString(key), terminal.Escape(shown)))
	}
	slices.Sort(choices)
	return strings.Join(slices.Compact(choices), ", or ")
}
