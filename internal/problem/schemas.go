package problem

// AmbiguousSchema means that clients can read a record of a nested Protobuf message as another message.
// Symptom: reads.
// Fix: move the maps below the nested messages, build the producers from that file, register it, and delete the
// old version without `--permanent`.
var AmbiguousSchema = Kind{
	Name: "ambiguous_schema", Impact: AtRisk, Page: "reference/schema-formats.md#message-indexes",
}
