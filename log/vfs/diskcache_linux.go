package vfs

import (
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// diskCache flushes the volatile write cache of a disk after syncfs, which can return with its writes still there:
//
//   - XFS only forces its log (xfs_fs_sync_fs). Overwriting allocated blocks may log nothing, and then nothing is
//     flushed.
//   - ext4 flushes in ext4_sync_fs, but without a journal sync_filesystem writes metadata blocks after that.
//   - Btrfs needs no help: every completed write joins a transaction, whose commit flushes.
//
// An fdatasync flushes the cache even if its file is clean. On ext4 that holds for a directory too, but on XFS only for
// a regular file (xfs_file_fsync).
type diskCache struct {
	file *os.File // whose fdatasync flushes the cache; nil before the first flush
}

// flush flushes the cache of the disk that holds dir. ErrUnsupported means that it could not be attempted this time.
func (c *diskCache) flush(dir *os.File) error {
	if c.file == nil {
		file, err := openForFlush(dir)
		if err != nil {
			return fmt.Errorf("%w: opening a file in %s to flush the disk's cache: %w", ErrUnsupported, dir.Name(), err)
		}
		c.file = file
	}
	if err := control(c.file, unix.Fdatasync); err != nil {
		return &fs.PathError{Op: "fdatasync", Path: dir.Name(), Err: err}
	}
	return nil
}

// openForFlush returns dir itself or, on XFS, an empty file without a name.
func openForFlush(dir *os.File) (file *os.File, err error) {
	err = control(dir, func(fd int) error {
		var st unix.Statfs_t
		if err := unix.Fstatfs(fd, &st); err != nil || st.Type != unix.XFS_SUPER_MAGIC {
			file = dir
			return err
		}
		fd, err := unix.Openat(fd, ".", unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
		if err == nil {
			file = os.NewFile(uintptr(fd), dir.Name())
		}
		return err
	})
	return file, err
}
