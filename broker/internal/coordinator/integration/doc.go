// Package integration tests the coordinators in a running broker. It has only tests. Other areas keep such tests in
// their own folder, but the folder of this area holds the runtime, package coordinator.
package integration
