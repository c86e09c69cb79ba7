package schemaclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/schema"
	"gregor/internal/schema/schemaid"
)

// Choice is the schemas with which a user wants to write records.
type Choice struct {
	Key, Value               string // SUBJECT[:VERSION], or "" for none
	KeyMessage, ValueMessage string // of a Protobuf schema, or "" for the first
}

// Empty reports whether nothing is chosen.
func (c Choice) Empty() bool { return c == Choice{} }

// Replaces reports whether a record header has to be dropped, because readers would prefer its id to the chosen one.
func (c Choice) Replaces(header string) bool {
	return c.Key != "" && header == Key.Header() || c.Value != "" && header == Value.Header()
}

// Encoder turns JSON into the wire format. The zero value changes nothing.
type Encoder struct{ key, value *partEncoder }

type partEncoder struct {
	part    Part
	version sr.SubjectVersion
	id      schemaid.ID
	schema  *schema.Schema
	indexes []int
}

// Encoder fetches the chosen schemas. It registers nothing.
func (r *Resolver) Encoder(ctx context.Context, c Choice) (e Encoder, err error) {
	if e.key, err = r.partEncoder(ctx, Key, c.Key, c.KeyMessage); err == nil {
		e.value, err = r.partEncoder(ctx, Value, c.Value, c.ValueMessage)
	}
	return e, err
}

func (r *Resolver) partEncoder(ctx context.Context, part Part, target, message string) (*partEncoder, error) {
	if target == "" {
		if message != "" {
			return nil, fmt.Errorf("the %s has the message %.200q but no schema; name its subject", part, message)
		}
		return nil, nil
	}
	v, err := ParseVersion(target)
	if err != nil {
		return nil, err
	}
	found, err := r.client.SchemaByVersion(ctx, v.Subject, cmp.Or(v.Version, Latest))
	if err != nil {
		return nil, Plain(err)
	}
	v.Version = found.Version
	e := &partEncoder{part: part, version: v, id: schemaid.ID{Number: int32(found.ID)}}
	if e.schema, err = r.parse(ctx, v.Subject, found); err == nil {
		e.indexes, err = e.schema.Message(message)
	}
	if err != nil {
		return nil, fmt.Errorf("version %d of %s: %w", v.Version, v.Subject, err)
	}
	return e, nil
}

// Encode returns the key and the value of a record. Nil stays nil.
func (e Encoder) Encode(key, value []byte) (_, _ []byte, err error) {
	if key, err = e.key.encode(key); err == nil {
		value, err = e.value.encode(value)
	}
	return key, value, err
}

func (e *partEncoder) encode(text []byte) ([]byte, error) {
	if e == nil || text == nil {
		return text, nil
	}
	if !utf8.Valid(text) {
		return nil, fmt.Errorf("the %s is not UTF-8; save the input in that encoding", e.part)
	}
	out, err := e.schema.Encode(schemaid.Append(make([]byte, 0, len(text)), e.id, e.indexes), e.indexes, text)
	if err == nil {
		return out, nil
	}
	if syntax := json.Unmarshal(text, new(json.RawMessage)); syntax != nil {
		return nil, fmt.Errorf("the %s %.40q is not JSON (%w); write one whole value, with quotes around a string",
			e.part, text, syntax)
	}
	return nil, fmt.Errorf("the %s does not fit version %d of %s: %w", e.part, e.version.Version, e.version.Subject, err)
}
