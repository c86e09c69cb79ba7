// Package metadatadir finds the embedded metadata among the log directories, whatever their order, and rejects metadata
// that is missing, duplicated, outdated or marked as moved. Starting on the wrong file would apply the wrong retention
// to every topic.
package metadatadir
