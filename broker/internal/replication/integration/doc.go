// Package integration tests leaders, followers and repairs in running brokers. It has only tests.
package integration
