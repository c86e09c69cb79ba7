// Package integration tests metrics, the views and the console that shows them in running brokers. It has only tests.
package integration
