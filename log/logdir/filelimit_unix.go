//go:build unix

package logdir

import "syscall"

func processFileLimit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return noFileLimit
	}
	return int(min(limit.Cur, noFileLimit))
}
