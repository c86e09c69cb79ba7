package stamp

import "golang.org/x/sys/unix"

// Birth returns the time at which the file system has created a file, if it records that. It tells a file from its
// copies, because no program can set it. Unlike the numbers of the device and the inode, it survives every mount.
func Birth(name string) (nanoseconds int64, ok bool) {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &stat) != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return 0, false
	}
	return stat.Btime.Sec*1e9 + int64(stat.Btime.Nsec), true
}
