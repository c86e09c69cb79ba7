// Package integration tests the requests that brokers relay in running brokers. It has only tests.
package integration
