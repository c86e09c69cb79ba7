package spill

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"gregor/log/vfs"
)

const supported = true

func createFile(dir string, size int, free int64) (_ vfs.File, err error) {
	temporary, err := os.CreateTemp(dir, ".request-*.tmp")
	if err != nil {
		return nil, err
	}
	defer temporary.Close()
	file, err := vfs.OS().Open(temporary.Name())
	defer func() {
		if err != nil && file != nil {
			_ = file.Close() // nothing was written
		}
	}()
	if err := errors.Join(err, os.Remove(temporary.Name())); err != nil {
		return nil, err
	}
	if err := reserve(temporary, int64(size), free); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return file, nil
}

// reserve allocates the file's blocks, so that the free space counts them and a full disk shows before the upload.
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

// allocateOffHeap returns memory that is given back at once, where two large parts on the heap could exceed the limit.
func allocateOffHeap(size int) ([]byte, error) {
	return unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
}

func freeOffHeap(b []byte) { _ = unix.Munmap(b) } // fails only if b is not a mapping
