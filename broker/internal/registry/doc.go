// Package registry is the schema registry. Its [Service] takes REST requests on any broker, and brings them to the
// leader of the topic _schemas. [Transport] reaches it with the rights of one user. See docs/design/registry.md.
//
// The packages of this area, in reading order:
//
//	model        subjects, ids and settings, and their records; no I/O
//	store        reads and writes those records on the leader
//	compare      parses stored schemas, and finds equal and incompatible ones
//	rest         the routes, with their rights
//	validation   checks the schema ids of produced records
//	Package records/integration tests all of these in running brokers.
//
// The formats are in internal/schema, and the HTTP listener is in operate/console.
//
// A forwarded request that takes long has a goroutine that watches for a new leader.
package registry
