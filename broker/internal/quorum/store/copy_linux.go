package store

import "golang.org/x/sys/unix"

func birthTime(name string) (nanoseconds int64, ok bool) {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &stat) != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return 0, false
	}
	return stat.Btime.Sec*1e9 + int64(stat.Btime.Nsec), true
}
