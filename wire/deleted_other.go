//go:build !unix

package wire

// isDeleted cannot tell on this system.
func isDeleted(Source) bool { return false }
