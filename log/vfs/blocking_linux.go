package vfs

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

// The runtime keeps these two for packages outside it; see go.dev/issue/67401.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// blockingCall makes a system call that is known to wait, and lets other goroutines have the runtime's processor at
// once. After an ordinary call they get it only when the runtime's monitor notices, which takes up to 20 ms in a busy
// process. Until then, as many syncs as there are cores would stop all requests, and all further syncs.
//
// The stack must not grow between entering and leaving, and an argument may point only to pinned memory.
//
//go:nosplit
//go:norace
func blockingCall(trap, a1, a2, a3, a4 uintptr) (uintptr, syscall.Errno) {
	entersyscallblock()
	result, _, errno := syscall.RawSyscall6(trap, a1, a2, a3, a4, 0, 0)
	exitsyscall()
	return result, errno
}

func fdatasync(fd int) error {
	return asError(blockingCall(syscall.SYS_FDATASYNC, uintptr(fd), 0, 0, 0))
}

func fsync(fd int) error { return asError(blockingCall(syscall.SYS_FSYNC, uintptr(fd), 0, 0, 0)) }

func asError(_ uintptr, errno syscall.Errno) error {
	if errno != 0 {
		return errno
	}
	return nil
}
