//go:build linux && (amd64 || arm64)

package vfs

import "golang.org/x/sys/unix"

// awaitFileRange is sync_file_range with flags that make it wait.
func awaitFileRange(fd int, off, length int64, flags int) error {
	return asError(blockingCall(unix.SYS_SYNC_FILE_RANGE, uintptr(fd), uintptr(off), uintptr(length), uintptr(flags)))
}
