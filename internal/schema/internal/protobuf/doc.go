// Package protobuf parses, prints and compares Protobuf schemas, and converts messages to and from JSON.
package protobuf
