// Package registry tests the schema registry with other people's code.
//
// Confluent's serializers for Python, Go and JavaScript, and gregor's commands, read each other's records in Avro,
// Protobuf and JSON Schema, with references, and with the id in a prefix or a GUID in a header. Apache Avro's Java
// library judges the registry's verdicts on random pairs of schemas.
package registry
