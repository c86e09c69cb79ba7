// Package integration tests the controller, membership and changes of topics in running brokers. It has only tests.
package integration
