// Package terminal is how commands talk to people and scripts: the standard streams, tables, JSON, the escaping of
// control characters, and the question before a destructive change.
package terminal
