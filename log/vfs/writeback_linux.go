package vfs

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

func (f *osFile) writeback(off, length int64, wait bool) error {
	err := controlRaw(f.raw, func(fd int) error {
		if wait {
			return awaitFileRange(fd, off, length, unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
		}
		return unix.SyncFileRange(fd, off, length, unix.SYNC_FILE_RANGE_WRITE)
	})
	switch err {
	case nil:
		return nil
	case unix.ENOSYS, unix.EOPNOTSUPP, unix.EPERM, unix.EINVAL, unix.ESPIPE: // sandboxes have their own ways to refuse
		return ErrUnsupported
	}
	return &fs.PathError{Op: "sync_file_range", Path: f.f.Name(), Err: err}
}
