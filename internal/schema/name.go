package schema

import (
	"gregor/internal/schema/internal/avro"
	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/protobuf"
)

// HasRecordName reports whether a serializer may name a subject for s by this name: the full name of an Avro type, any
// message of a Protobuf schema, or the title of a JSON schema.
func (s *Schema) HasRecordName(name string) bool {
	switch parsed := s.parsed.(type) {
	case *avro.Schema:
		return parsed.Name() == name
	case *protobuf.Schema:
		_, err := parsed.Message(name)
		return name != "" && err == nil
	}
	return s.title() == name
}

// RecordName returns the full name of the Avro type or the Protobuf message of a payload, or the title of a JSON
// schema. It is empty if there is none.
func (s *Schema) RecordName(indexes []int) string {
	switch parsed := s.parsed.(type) {
	case *avro.Schema:
		return parsed.Name()
	case *protobuf.Schema:
		name, _ := parsed.MessageName(indexes) // a message that does not exist has no name
		return name
	}
	title, _ := s.title().(string)
	return title
}

func (s *Schema) title() any {
	document, _ := jsondoc.Parse(s.text) // it has been parsed before
	members, _ := document.(map[string]any)
	return members["title"]
}
