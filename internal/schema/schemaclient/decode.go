package schemaclient

import (
	"context"
	"fmt"

	"gregor/internal/schema"
	"gregor/internal/schema/schemaid"
)

// Part is the key or the value of a record.
type Part string

// The parts, as the names of subjects end.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Subject returns the subject that serializers use by default.
func (p Part) Subject(topic string) string { return topic + "-" + string(p) }

// Header returns the name of the record header that may hold the schema's id.
func (p Part) Header() string {
	if p == Key {
		return schemaid.KeyHeader
	}
	return schemaid.ValueHeader
}

// Field is a stored key or value.
type Field struct {
	Topic  string
	Part   Part
	Data   []byte
	Header []byte // the value of the last header that Part.Header names, or nil
}

// NamesSchema reports whether the field is in the wire format.
func (f Field) NamesSchema() bool {
	_, ok := f.frame()
	return ok
}

// frame leaves out the id 0, which no schema has, and with which every small 64-bit integer begins.
func (f Field) frame() (schemaid.Frame, bool) {
	frame, ok := schemaid.Read(f.Header, f.Data)
	return frame, ok && f.Data != nil && (frame.ID.IsGUID || frame.ID.Number > 0)
}

// Decode returns a field as one line of JSON, and its schema, which must not be modified. All results are nil for a
// field that names no schema.
func (r *Resolver) Decode(ctx context.Context, f Field) (text []byte, _ *Identity, _ error) {
	frame, ok := f.frame()
	if !ok {
		return nil, nil, nil
	}
	found := r.resolve(ctx, lookup{frame.ID, f.Topic, f.Part})
	if found.err != nil {
		return nil, nil, found.err
	}
	indexes, payload, err := frame.Payload(found.schema.Type() == schema.Protobuf)
	if err == nil {
		text, err = found.schema.Decode(indexes, payload, schema.MaxDecodedSize)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("schema %s cannot read it: %w", nameOf(frame.ID), err)
	}
	return text, &found.identity, nil
}

// Times returns at most limit of the dates and timestamps in a field that Decode accepts.
func (r *Resolver) Times(ctx context.Context, f Field, limit int) []schema.Time {
	frame, ok := f.frame()
	if !ok {
		return nil
	}
	found := r.resolve(ctx, lookup{frame.ID, f.Topic, f.Part})
	if found.err != nil || found.schema.Type() != schema.Avro {
		return nil
	}
	_, payload, _ := frame.Payload(false) // Decode has accepted it
	return found.schema.Times(payload, limit)
}

// RecordName returns the name of the type of a field that Decode accepts, or "" if it has none.
func (r *Resolver) RecordName(ctx context.Context, f Field) string {
	frame, ok := f.frame()
	if !ok {
		return ""
	}
	found := r.resolve(ctx, lookup{frame.ID, f.Topic, f.Part})
	if found.err != nil {
		return ""
	}
	indexes, _, _ := frame.Payload(found.schema.Type() == schema.Protobuf) // Decode has accepted it
	return found.schema.RecordName(indexes)
}

// MessageOf returns the name of a field's Protobuf message, or "" if it has another format.
func (r *Resolver) MessageOf(ctx context.Context, f Field) (string, error) {
	frame, ok := f.frame()
	if !ok {
		return "", nil
	}
	found := r.resolve(ctx, lookup{frame.ID, f.Topic, f.Part})
	if found.err != nil {
		return "", found.err
	}
	indexes, _, err := frame.Payload(found.schema.Type() == schema.Protobuf)
	if err != nil {
		return "", err
	}
	return found.schema.MessageName(indexes)
}
