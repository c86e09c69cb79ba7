package avro

import "github.com/twmb/avro"

// Encode appends the binary form of a JSON value. The value of a union may name its branch or stand alone.
func (s *Schema) Encode(dst []byte, _ []int, json []byte) ([]byte, error) {
	var value any
	if err := s.codec.DecodeJSON(json, &value, avro.TaggedUnions(), avro.RejectUnknownKeys()); err != nil {
		return nil, err
	}
	return s.codec.AppendEncode(dst, value)
}
