// Package registry tests the schema registry with other people's code.
//
// Confluent's serializers for Python, Go and JavaScript, and gregor's commands, read each other's records in Avro,
// Protobuf and JSON Schema, with references, and with the id in a prefix or a GUID in a header. Confluent's
// AvroConverter for Connect and the commands do so too. Apache Avro's Java library judges the registry's verdicts on
// random pairs of schemas.
//
// protobuf-java 4.33.0 and wire-schema 6.4.5 parse and print random schemas, which must keep their ids and message
// indexes. Apache Avro's Java library 1.12.2 judges 500 random pairs of schemas, and prints random schemas with
// references, which must keep their ids. The requests of .NET and the schemas of Connect's Protobuf converter are only
// imitated. The long tests judge 10,000 pairs.
package registry
