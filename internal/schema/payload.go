package schema

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"

	"gregor/internal/schema/internal/avro"
	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
	"gregor/internal/schema/internal/protobuf"
)

// Message returns the indexes of the Protobuf message with that name, with or without its package. The empty name
// stands for the first message. Other formats have no indexes.
func (s *Schema) Message(name string) ([]int, error) {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Message(name)
	}
	if name != "" {
		return nil, fmt.Errorf("cannot select the message %q: the schema's type is %s, not PROTOBUF", name, s.typ)
	}
	return nil, nil
}

// MessageName is the inverse of Message.
func (s *Schema) MessageName(indexes []int) (string, error) {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.MessageName(indexes)
	}
	return "", nil
}

// Decode returns a whole payload as one line of JSON of at most maxSize bytes. A maxSize of 0 means MaxDecodedSize.
func (s *Schema) Decode(indexes []int, payload []byte, maxSize int) (json []byte, err error) {
	defer contain(&err)
	if maxSize <= 0 || maxSize > MaxDecodedSize {
		maxSize = MaxDecodedSize
	}
	if json, err = s.parsed.Decode(indexes, payload, maxSize); err != nil {
		return nil, err
	}
	if len(json) > maxSize {
		return nil, limit.RecordTooLarge(maxSize)
	}
	return json, nil
}

// Time is a date, a time or a timestamp that the JSON of a payload has as a number.
type Time struct {
	Field  string
	Number int64
	Text   string
}

// Times returns the first times in a payload that Decode accepts, at most limit. Only Avro has any.
func (s *Schema) Times(payload []byte, limit int) (times []Time) {
	if parsed, ok := s.parsed.(*avro.Schema); ok {
		parsed.EachTime(payload, MaxDecodedSize, func(field string, count int64, text string) {
			if len(times) < limit {
				times = append(times, Time{field, count, text})
			}
		})
	}
	return times
}

// Encode appends the payload for a JSON value to dst. It accepts what Decode returns.
func (s *Schema) Encode(dst []byte, indexes []int, json []byte) (_ []byte, err error) {
	defer contain(&err)
	if len(json) > MaxDecodedSize {
		return nil, limit.RecordTooLarge(MaxDecodedSize)
	}
	if err := jsondoc.CheckShape(json); err != nil {
		return nil, err
	}
	// This also refuses duplicate keys and broken characters, which other parsers drop or replace.
	compact := jsontext.Value(bytes.Clone(json))
	if err := compact.Format(jsontext.PreserveRawStrings(true)); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	return s.parsed.Encode(dst, indexes, compact)
}
