package problem

// AmbiguousSchema means that clients can read a record of a nested Protobuf message as another message.
// Symptom: reads.
// Fix: move the maps below the nested messages, build the producers from that file, register it, and delete the
// old version without `--permanent`.
var AmbiguousSchema = Kind{
	Name: "ambiguous_schema", Impact: AtRisk, Page: "reference/schema-formats.md#message-indexes",
}

// RegistryMissing means that a broker holds topics that validate schemas, but runs without the schema registry.
// Symptom: writes.
// Fix: restart it with `--registry` or `gregor.registry.listener`.
var RegistryMissing = Kind{
	Name: "registry_missing", Impact: ClientsFail, Page: "reference/registry-api.md#validation-at-produce",
}
