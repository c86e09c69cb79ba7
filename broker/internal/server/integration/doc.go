// Package integration tests listeners, settings and quotas in running brokers. It has only tests.
package integration
