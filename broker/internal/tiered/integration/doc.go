// Package integration tests tiered storage in running brokers. It has only tests.
package integration
