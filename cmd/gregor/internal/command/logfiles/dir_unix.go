//go:build unix

package logfiles

import (
	"fmt"
	"os"
	"syscall"
)

// isLocked reports whether a process holds the lock on a file. Taking the lock to find out would write to the file, and
// could fail a broker that is starting.
func isLocked(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	lock := syscall.Flock_t{Type: syscall.F_WRLCK}
	return syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock) == nil && lock.Type != syscall.F_UNLCK
}

// checkOwner keeps root from creating files that the broker, which owns path, could not write.
func checkOwner(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 && owner.Uid != 0 {
		return fmt.Errorf("%s belongs to user %d, who could not write the files that root creates; "+
			"run this command as that user", path, owner.Uid)
	}
	return nil
}
