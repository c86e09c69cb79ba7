// Package integration tests writing and reading records, and the schema registry, in running brokers.
// It has only tests. Several areas share it, because each such package links the whole broker.
package integration
