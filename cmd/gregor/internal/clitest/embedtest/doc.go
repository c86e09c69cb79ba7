// Package embedtest starts embedded brokers for the tests of commands. Each test binary that imports it links the
// whole broker, so those tests are in the packages command and main.
package embedtest
