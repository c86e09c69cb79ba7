//go:build !linux

package osfile

// ReserveDescriptors does nothing on this system.
func ReserveDescriptors(int) {}
