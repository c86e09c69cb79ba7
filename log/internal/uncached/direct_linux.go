package uncached

import (
	"golang.org/x/sys/unix"

	"gregor/log/vfs"
)

// setDirect turns O_DIRECT on or off, and reports whether it is on.
func setDirect(file vfs.File, on bool) (direct bool) {
	descriptor, ok := file.(vfs.Descriptor)
	if !ok {
		return false
	}
	raw, err := descriptor.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails only for a closed file, as the next read does
		flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
		if err != nil {
			return
		}
		if flags &^= unix.O_DIRECT; on {
			flags |= unix.O_DIRECT
		}
		_, err = unix.FcntlInt(fd, unix.F_SETFL, flags)
		if direct = on && err == nil; !direct {
			_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_NOREUSE) // only advice, which older kernels ignore
		}
	})
	return direct
}
