// Package terminal is how commands talk to people and scripts: the standard streams, tables, JSON, escaped control
// characters, progress bars, the question before a destructive change, and Ctrl-C. It also reads passwords and writes
// the files that hold them. No error contains a password.
package terminal
