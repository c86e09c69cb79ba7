// Package integration tests retention, compaction, disks and tiered storage in running brokers.
// It has only tests. Several areas share it, because each such package links the whole broker.
package integration
