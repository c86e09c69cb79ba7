package shortage

import (
	"errors"
	"fmt"
	"syscall"

	"gregor/internal/files/osfile"
	"gregor/log/diskroom"
)

// The advice for each shortage.
const (
	FixDescriptors = "raise the limit of open files (ulimit -n, LimitNOFILE=), or lower max.connections"
	FixInodes      = "remove files (see df -i), delete a topic, or enlarge the file system"
	FixRoom        = "make room by deleting a topic or other files, or make the disk larger; the work then goes on by itself"
)

// minFree is about what a new partition needs. A failed creation gives back what it took, so the count is rarely 0.
const minFree = 8

// usage counts descriptors or inodes. The zero value is an unknown or unlimited supply.
type usage struct{ used, limit uint64 }

func (u usage) exhausted() bool { return u.limit > 0 && u.used+minFree > u.limit }

func (u usage) reaches(share float64) bool {
	return u.limit > 0 && float64(u.used) >= share*float64(u.limit)
}

// inodeUsage ignores the inodes of a disk that is almost full. XFS and ZFS make inodes from free space, so there they
// run out with it, and the space is the cause.
func inodeUsage(inodes, freeInodes, freeBytes uint64) usage {
	const bytesPerFile = 4096
	if freeInodes > inodes || freeBytes/bytesPerFile <= max(freeInodes, minFree) {
		return usage{}
	}
	return usage{used: inodes - freeInodes, limit: inodes}
}

// Explain adds osfile.ErrNoInodes to an error of a write below dir, if that is its cause.
func Explain(dir string, err error) error {
	if errors.Is(err, syscall.ENOSPC) && inodes(dir).exhausted() {
		return fmt.Errorf("%w (%w)", err, osfile.ErrNoInodes)
	}
	return err
}

// Fix returns the advice for an error that a shortage has caused, and otherwise "".
func Fix(err error) string {
	switch {
	case diskroom.Lacks(err):
		return FixRoom
	case osfile.NoFiles(err):
		return FixDescriptors
	case errors.Is(err, osfile.ErrNoInodes):
		return FixInodes
	}
	return ""
}
