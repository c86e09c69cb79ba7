//go:build !unix

package osfile

// CheckWritable cannot tell on this system, so the first write reports a missing permission.
func CheckWritable(string) error { return nil }
