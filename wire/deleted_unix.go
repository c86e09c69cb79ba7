//go:build unix

package wire

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// isDeleted reports whether a source is a file that has no name any more, and exists only because it is open.
func isDeleted(source Source) (deleted bool) {
	file, ok := source.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // a file that is closed holds no space
		var info unix.Stat_t
		deleted = unix.Fstat(int(fd), &info) == nil && info.Nlink == 0
	})
	return deleted
}
