//go:build linux && !amd64 && !arm64

package vfs

import "golang.org/x/sys/unix"

// awaitFileRange is an ordinary call here, because its arguments differ between the other architectures.
func awaitFileRange(fd int, off, length int64, flags int) error {
	return unix.SyncFileRange(fd, off, length, flags)
}

// blockingPwrite is an ordinary call for the same reason.
func blockingPwrite(fd int, p []byte, off int64) (int, error) { return unix.Pwrite(fd, p, off) }
