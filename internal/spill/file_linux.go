package spill

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"gregor/log/vfs"
)

func mapFile(dir string, size int, free int64) (_ *Buffer, err error) {
	file, err := os.CreateTemp(dir, ".request-*.tmp")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b := &Buffer{}
	defer func() {
		if err != nil && b.file != nil {
			_ = b.file.Close() // nothing was written
		}
	}()
	b.file, err = vfs.OS().Open(file.Name())
	if err := errors.Join(err, os.Remove(file.Name())); err != nil {
		return nil, err
	}
	if err := reserve(file, int64(size), free); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if b.Bytes, err = unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED); err != nil {
		return nil, err
	}
	return b, nil
}

// reserve allocates the file's blocks, because a write to a mapping cannot return an error.
func reserve(file *os.File, size, free int64) error {
	var disk unix.Statfs_t
	if err := unix.Fstatfs(int(file.Fd()), &disk); err != nil {
		return err
	}
	if int64(disk.Bavail)*int64(disk.Bsize) < free {
		return unix.ENOSPC
	}
	for {
		switch err := unix.Fallocate(int(file.Fd()), 0, 0, size); err {
		case unix.EINTR:
		case unix.EOPNOTSUPP:
			return file.Truncate(size)
		default:
			return err
		}
	}
}

// Free releases the buffer and its disk space.
func (b *Buffer) Free() {
	b.room.Keep()            // see diskroom.Account.Hold
	_ = unix.Munmap(b.Bytes) // fails only if the buffer is not a mapping
	_ = b.file.Close()       // its contents are not needed
}
