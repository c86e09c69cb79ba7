//go:build !unix

package osfile

// Limit returns how many files the process may have open.
func Limit() int { return noLimit }
