package ui

import (
	"cmp"

	"gregor/broker/internal/operate/console/web"
	"gregor/internal/schema"
)

// SubjectURL returns the path of a subject's page.
func SubjectURL(subject string) string { return "/schemas/" + web.Segment(subject) }

// SchemaType returns the usual name of a type of schema.
func SchemaType(t schema.Type) string {
	names := map[schema.Type]string{schema.Avro: "Avro", schema.Protobuf: "Protobuf", schema.JSON: "JSON Schema"}
	return cmp.Or(names[t], Text(string(t)))
}
