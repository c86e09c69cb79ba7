// Package integration tests clusters of whole brokers on the built-in quorum. It has only tests. Other areas keep such
// tests in their own folder, but the folder of this area holds package quorum and its own tests.
package integration
