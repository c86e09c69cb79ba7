package diskspace

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The request FS_IOC_FSGETXATTR, and the flag that XFS sets in its result for a file that had a call of fallocate.
const getAttributes, preallocatedFlag = 0x801c581f, 0x2

func isXFS(dir string) bool {
	var disk unix.Statfs_t
	return unix.Statfs(dir, &disk) == nil && int64(disk.Type) == unix.XFS_SUPER_MAGIC
}

// fileOverhang returns the space that XFS has set aside by itself beyond the end of a file, and the time of its last
// write. Space from fallocate does not count, because XFS never takes it back.
func fileOverhang(path string) (bytes int64, written time.Time, err error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, time.Time{}, err
	}
	defer unix.Close(fd)
	var file unix.Stat_t
	if err := unix.Fstat(fd, &file); err != nil {
		return 0, time.Time{}, err
	}
	var attributes [7]uint32 // struct fsxattr, which begins with the flags
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), getAttributes, uintptr(unsafe.Pointer(&attributes)))
	if errno == 0 && attributes[0]&preallocatedFlag == 0 {
		bytes = file.Blocks*512 - file.Size
	}
	return bytes, time.Unix(file.Mtim.Unix()), nil
}
