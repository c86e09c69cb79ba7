package avro

import (
	"github.com/twmb/avro"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// Encode appends the binary form of a JSON value. The value of a union may name its branch or stand alone.
func (s *Schema) Encode(dst []byte, _ []int, json []byte) ([]byte, error) {
	given, err := jsondoc.Parse(string(json))
	if err != nil {
		return nil, err
	}
	var budget limit.Budget
	expand(s.root, given, &budget, 0)
	if err := budget.Err("encoding the record with its defaults"); err != nil {
		return nil, err
	}
	var value any
	if err := s.codec.DecodeJSON(json, &value, avro.TaggedUnions(), avro.RejectUnknownKeys()); err != nil {
		return nil, err
	}
	return s.codec.AppendEncode(dst, value)
}
