//go:build linux && (amd64 || arm64)

package vfs

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// awaitFileRange is sync_file_range with flags that make it wait.
func awaitFileRange(fd int, off, length int64, flags int) error {
	return asError(blockingCall(unix.SYS_SYNC_FILE_RANGE, uintptr(fd), uintptr(off), uintptr(length), uintptr(flags)))
}

// blockingPwrite is pwrite as a blockingCall. p must not be empty.
func blockingPwrite(fd int, p []byte, off int64) (int, error) {
	var pinner runtime.Pinner
	pinner.Pin(&p[0])
	defer pinner.Unpin()
	n, errno := blockingCall(unix.SYS_PWRITE64, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), uintptr(off))
	return int(n), asError(n, errno)
}
