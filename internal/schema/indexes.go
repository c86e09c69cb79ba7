package schema

import "gregor/internal/schema/internal/protobuf"

// Indexes describes how records name the messages of a Protobuf schema.
type Indexes = protobuf.Indexes

// Indexes returns the zero value for other formats.
func (s *Schema) Indexes() Indexes {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Indexes()
	}
	return Indexes{}
}

// EntriesLast returns the schema to register for a writer whose message indexes do not count the entries of maps. It is
// empty if s suits that writer.
func (s *Schema) EntriesLast() (string, error) {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.EntriesLast()
	}
	return "", nil
}

// Padded is Serialized for a reader whose message indexes do not count the entries of maps.
func (s *Schema) Padded() (string, error) {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Padded()
	}
	return s.text, nil
}
