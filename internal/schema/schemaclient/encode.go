package schemaclient

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/schema"
	"gregor/internal/schema/schemaid"
)

// Choice is the schemas with which a user wants to write records.
type Choice struct {
	Key, Value               string // SUBJECT[:VERSION], or "" for none
	KeyMessage, ValueMessage string // of a Protobuf schema, or "" for the first
	// These accept a version that is soft-deleted.
	KeyMayBeDeleted, ValueMayBeDeleted bool
}

// Empty reports whether nothing is chosen.
func (c Choice) Empty() bool { return cmp.Or(c.Key, c.Value, c.KeyMessage, c.ValueMessage) == "" }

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

// Encoder fetches the chosen schemas for the records of a topic. It registers nothing.
func (r *Resolver) Encoder(ctx context.Context, topic string, c Choice) (e Encoder, err error) {
	if e.key, err = r.partEncoder(ctx, topic, Key, c.Key, c.KeyMessage, c.KeyMayBeDeleted); err == nil {
		e.value, err = r.partEncoder(ctx, topic, Value, c.Value, c.ValueMessage, c.ValueMayBeDeleted)
	}
	return e, err
}

func (r *Resolver) partEncoder(
	ctx context.Context, topic string, part Part, target, message string, mayBeDeleted bool,
) (*partEncoder, error) {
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
	lookupCtx := ctx
	if mayBeDeleted {
		lookupCtx = sr.WithParams(ctx, sr.ShowDeleted)
	}
	found, err := r.client.SchemaByVersion(lookupCtx, v.Subject, cmp.Or(v.Version, Latest))
	if err != nil {
		return nil, Plain(err)
	}
	v.Version = found.Version
	e := &partEncoder{part: part, version: v, id: schemaid.ID{Number: int32(found.ID)}}
	if e.schema, err = r.parse(ctx, cmp.Or(found.Subject, v.Subject), found); err == nil {
		e.indexes, err = e.schema.Message(message)
	}
	if err == nil {
		err = cmp.Or(checkRules(found), r.checkReaders(ctx, lookup{e.id, topic, part}, found))
	}
	if err != nil {
		return nil, fmt.Errorf("version %d of %s: %w", v.Version, v.Subject, err)
	}
	return e, nil
}

// checkRules refuses a schema whose rules a serializer would run. One of them may encrypt a field.
func checkRules(s Schema) error {
	type rule struct {
		Name, Mode string
		Disabled   bool
	}
	var set struct{ DomainRules, EncodingRules []rule }
	if s.RuleSet == nil {
		return nil
	}
	if err := json.Unmarshal(s.RuleSet, &set); err != nil {
		return fmt.Errorf("cannot read its rules: %w", err)
	}
	for _, r := range slices.Concat(set.DomainRules, set.EncodingRules) {
		if !r.Disabled && r.Mode != "READ" {
			return fmt.Errorf("gregor cannot run its rule %.100q; write such records with a serializer that can", r.Name)
		}
	}
	return nil
}

// checkReaders refuses a schema whose id would lead the topic's readers to another one, since each context has its own
// ids.
func (r *Resolver) checkReaders(ctx context.Context, l lookup, chosen Schema) error {
	found, err := r.fetch(ctx, l, new(Identity))
	if errors.Is(err, ErrUnavailable) || found.Text == chosen.Text && slices.Equal(found.References, chosen.References) {
		return err
	}
	context, _ := splitContext(chosen.Subject)
	return fmt.Errorf("readers of %s would look for its id %d in another context; register it under %s too",
		l.topic, chosen.ID, context+l.part.Subject(l.topic))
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
		fix := ""
		if !bytes.ContainsAny(text, `{["`) {
			fix = "; write quotes around a string"
		}
		return nil, fmt.Errorf("the %s %.40q is not JSON: %w%s", e.part, text, syntax, fix)
	}
	return nil, fmt.Errorf("the %s does not fit version %d of %s: %w", e.part, e.version.Version, e.version.Subject, err)
}
