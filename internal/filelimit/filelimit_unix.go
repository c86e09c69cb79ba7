//go:build unix

package filelimit

import "syscall"

// Current returns how many files the process may have open.
func Current() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return none
	}
	return int(min(limit.Cur, none))
}
