package vfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"strconv"
	"sync"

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

// dirtyCounter reads how much memory the kernel has yet to write.
type dirtyCounter struct {
	mu      sync.Mutex
	meminfo *os.File
	buf     []byte
}

func (c *dirtyCounter) read() (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.meminfo == nil {
		f, err := openFromKernel("/proc/meminfo")
		if err != nil {
			return 0, err
		}
		c.meminfo, c.buf = f, make([]byte, 4096)
	}
	n, err := c.meminfo.ReadAt(c.buf, 0)
	if err != nil && err != io.EOF {
		return 0, err
	}
	return parseDirty(c.buf[:n])
}

// openFromKernel opens a file of /proc, unless a container has replaced it. The meminfo of LXCFS, for one, counts only
// the container's own pages, while syncfs writes everybody's.
func openFromKernel(name string) (*os.File, error) {
	f, err := openPlain(name, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	var st unix.Statfs_t
	err = control(f, func(fd int) error { return unix.Fstatfs(fd, &st) })
	if err != nil || st.Type != unix.PROC_SUPER_MAGIC {
		return nil, errors.Join(ErrUnsupported, err, f.Close())
	}
	return f, nil
}

// parseDirty adds up the bytes that meminfo counts as dirty or under writeback.
func parseDirty(meminfo []byte) (int64, error) {
	sum := int64(0)
	for _, label := range []string{"\nDirty:", "\nWriteback:"} {
		_, rest, _ := bytes.Cut(meminfo, []byte(label))
		number, _, ok := bytes.Cut(rest, []byte(" kB\n"))
		kib, err := strconv.ParseInt(string(bytes.TrimSpace(number)), 10, 64)
		if !ok || err != nil {
			return 0, ErrUnsupported
		}
		sum += kib << 10
	}
	return sum, nil
}
