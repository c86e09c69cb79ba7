package osfile

import (
	"errors"
	"io/fs"
	"syscall"
)

// ErrNoInodes accompanies an ENOSPC that is not for lack of space. The kernel returns the same error for both.
var ErrNoInodes = errors.New("no free inodes")

// NoSpaceErrnos returns the errors of a full disk and of an exceeded quota, for libraries that report them only as text.
func NoSpaceErrnos() [2]syscall.Errno { return [...]syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} }

// NoSpace reports whether err means that a disk is full or a quota is exceeded.
func NoSpace(err error) bool {
	for _, errno := range NoSpaceErrnos() {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// NoFiles reports whether err means that the process or the system has too many open files.
func NoFiles(err error) bool { return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) }

// Transient reports whether err says nothing against the disk or the data, so that the call may succeed later: there is
// no space, there are too many open files, or a permission is missing.
func Transient(err error) bool {
	return NoSpace(err) || NoFiles(err) || errors.Is(err, fs.ErrPermission)
}
