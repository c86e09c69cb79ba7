package ui

import (
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/observe/console/web"
)

// SubjectURL returns the path of a subject's page.
func SubjectURL(subject string) string { return "/schemas/" + web.Segment(subject) }

// SchemaType returns the usual name of a type of schema.
func SchemaType(t sr.SchemaType) string {
	return map[sr.SchemaType]string{sr.TypeAvro: "Avro", sr.TypeProtobuf: "Protobuf", sr.TypeJSON: "JSON Schema"}[t]
}
