// Package avro parses and compares Avro schemas, and converts Avro's binary form to and from JSON.
package avro
