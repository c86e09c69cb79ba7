// Package schema parses Avro, Protobuf and JSON schemas, compares them, and converts payloads to and from JSON.
//
// It does no I/O: the caller supplies the references, and nothing is read from a URL or a file. Schemas and payloads
// may come from anyone, so every operation limits its memory and its work.
//
// Package schemaid reads and writes the id by which a record names its schema. Each format has a package below internal.
package schema
