// Package registry connects a command to a schema registry: to gregor's own over the Kafka connection, or to any other
// by its URL. It also decodes records for the commands that print them.
package registry
