package jsonschema

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"

	"gregor/internal/schema/internal/limit"
)

// Decode returns payload without white space. It does not validate it, so that a record that is wrong can be seen.
func (s *Schema) Decode(_ []int, payload []byte, maxSize int) ([]byte, error) {
	if len(payload) > maxSize {
		return nil, limit.RecordTooLarge(maxSize)
	}
	value := jsontext.Value(bytes.Clone(payload))
	if err := value.Compact(jsontext.AllowInvalidUTF8(false)); err != nil {
		return nil, fmt.Errorf("the payload is not JSON: %w", err)
	}
	return value, nil
}

// Encode validates a value without white space, and appends it.
func (s *Schema) Encode(dst []byte, _ []int, text []byte) ([]byte, error) {
	reader, _ := s.readers.Get().(*instanceReader)
	if reader == nil {
		reader = new(instanceReader)
	}
	defer s.readers.Put(reader)
	value, err := reader.read(text)
	if err != nil {
		return nil, err
	}
	if err := s.validate(value); err != nil {
		return nil, err
	}
	return append(dst, text...), nil
}
