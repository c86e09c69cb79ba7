//go:build unix

package osfile

import "syscall"

// Limit returns how many files the process may have open.
func Limit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return noLimit
	}
	return int(min(limit.Cur, noLimit))
}
