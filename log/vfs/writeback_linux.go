package vfs

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

func (f *osFile) writeback(off, length int64, wait bool) error {
	flags := unix.SYNC_FILE_RANGE_WRITE
	if wait {
		flags |= unix.SYNC_FILE_RANGE_WAIT_AFTER
	}
	err := controlRaw(f.raw, func(fd int) error { return unix.SyncFileRange(fd, off, length, flags) })
	switch err {
	case nil:
		return nil
	case unix.ENOSYS, unix.EOPNOTSUPP, unix.EPERM, unix.EINVAL, unix.ESPIPE: // sandboxes have their own ways to refuse
		return ErrUnsupported
	}
	return &fs.PathError{Op: "sync_file_range", Path: f.f.Name(), Err: err}
}
