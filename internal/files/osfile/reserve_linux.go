package osfile

import "golang.org/x/sys/unix"

// ReserveDescriptors makes the process's table of descriptors large enough for n open files. Linux otherwise doubles it
// step by step, and at each step every thread that opens a file waits for an RCU grace period. A failure only costs
// that time.
func ReserveDescriptors(n int) {
	root, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer unix.Close(root)
	if high, err := unix.FcntlInt(uintptr(root), unix.F_DUPFD_CLOEXEC, n); err == nil {
		unix.Close(high)
	}
}
