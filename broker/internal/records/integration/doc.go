// Package integration tests writing and reading records in running brokers. It has only tests.
package integration
