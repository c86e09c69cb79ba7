//go:build !linux

package filelimit

// Reserve does nothing on this system.
func Reserve(int) {}
