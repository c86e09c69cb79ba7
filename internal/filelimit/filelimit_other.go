//go:build !unix

package filelimit

// Current returns how many files the process may have open.
func Current() int { return none }
