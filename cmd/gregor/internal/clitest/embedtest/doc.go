// Package embedtest starts an embedded broker for the tests of commands. Each test binary that imports it links the
// whole broker, so those tests are in package command.
package embedtest
