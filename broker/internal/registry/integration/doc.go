// Package integration tests the schema registry in running brokers. It has only tests.
package integration
