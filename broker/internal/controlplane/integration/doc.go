// Package integration tests the controller, membership, changes of topics and the built-in quorum in running brokers.
// It has only tests. Several areas share it, because each such package links the whole broker.
package integration
