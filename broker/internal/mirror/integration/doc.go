// Package integration tests mirror links in running brokers. It has only tests.
package integration
