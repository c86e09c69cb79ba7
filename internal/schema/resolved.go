package schema

import "gregor/internal/schema/internal/avro"

// Resolved returns an Avro schema with its references written out, and the text of any other.
func (s *Schema) Resolved() (_ string, err error) {
	defer contain(&err)
	if parsed, ok := s.parsed.(*avro.Schema); ok {
		return parsed.Resolved()
	}
	return s.text, nil
}

// MisspelledAvro reports whether an Avro schema has a spelling that Java refuses, and that [Schema.Text] replaces.
func MisspelledAvro(text string) bool { return len(text) <= MaxSize && avro.Misspelled(text) }

// Reprint identifies what remains of an Avro schema and its references when Java has parsed and printed them.
type Reprint = avro.Reprint

// Reprint returns nil for other formats, and for a schema whose meaning Java's printer could change.
func (s *Schema) Reprint() *Reprint {
	if parsed, ok := s.parsed.(*avro.Schema); ok {
		return parsed.Reprint()
	}
	return nil
}
