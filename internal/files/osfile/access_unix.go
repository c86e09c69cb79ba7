//go:build unix

package osfile

import "golang.org/x/sys/unix"

// CheckWritable returns an error if the process may not create files in dir. It writes nothing.
func CheckWritable(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }
