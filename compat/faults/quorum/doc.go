// Package quorum tests clusters on the built-in quorum with the real binary: the mistakes that must never start a
// second cluster, growing from a single broker, adding, replacing and removing nodes under load, restarts in any
// order, and the recovery from a lost majority. It needs Go and kcat.
package quorum
