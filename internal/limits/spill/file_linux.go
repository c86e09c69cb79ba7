package spill

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

func mapFile(dir string, size int, free int64) ([]byte, error) {
	file, err := os.CreateTemp(dir, ".request-*.tmp")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil {
		return nil, err
	}
	if err := reserve(file, int64(size), free); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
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

// Free releases a buffer from Allocate, and its disk space.
func Free(buffer []byte) {
	_ = unix.Munmap(buffer) // fails only if the buffer is not a mapping
}
