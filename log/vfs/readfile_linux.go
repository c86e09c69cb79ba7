package vfs

import (
	"bytes"
	"io/fs"

	"golang.org/x/sys/unix"
)

// ReadFile implements fileReader. A start reads three tiny files for each partition, and making an os.File for one
// costs more than reading it.
func (o *osFS) ReadFile(name string, limit int64) ([]byte, error) {
	fd, err := retry(func() (int, error) { return unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NOCTTY, 0) })
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	var buf [1024]byte
	size, whole := readToEnd(fd, buf[:])
	_ = unix.Close(fd) // nothing was written
	if !whole || int64(size) > limit {
		return openAndRead(o, name, limit)
	}
	return bytes.Clone(buf[:size]), nil
}

// readToEnd reports false if the file fills buf, or if a read fails.
func readToEnd(fd int, buf []byte) (size int, whole bool) {
	for size < len(buf) {
		n, err := unix.Read(fd, buf[size:])
		if err != nil || n == 0 {
			return size, err == nil
		}
		size += n
	}
	return size, false
}
