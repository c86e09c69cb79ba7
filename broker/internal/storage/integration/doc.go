// Package integration tests retention, compaction and disks in running brokers. It has only tests.
package integration
