package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// OpenSync implements SyncOpener. Other systems lack it, since O_DSYNC does not flush the disk's cache on all of them.
func (o *osFS) OpenSync(name string) (File, error) {
	file, err := openFile(name, os.O_RDWR|unix.O_DSYNC|unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) { // the file system has no direct I/O
		file, err = openFile(name, os.O_RDWR|unix.O_DSYNC)
	}
	if err != nil {
		return nil, err
	}
	return &directFile{osFile: file.(*osFile), running: &o.syncedWrites}, nil
}

// A lone write keeps its processor if one of the last recentWrites took at most quickWrite, because giving it up wakes
// another thread. On a busy machine, single writes to a fast disk often take longer.
const (
	quickWrite   = 400 * time.Microsecond
	recentWrites = 16
)

// directFile goes on through the page cache if a direct write is refused, as on a disk with sectors above 4 KiB.
type directFile struct {
	*osFile
	running *atomic.Int32 // the writes to all such files
	slow    atomic.Int64  // the writes since the last quick one
}

func (f *directFile) WriteAt(p []byte, off int64) (int, error) {
	write := f.osFile.WriteAt
	if f.running.Add(1) > 1 || f.slow.Load() >= recentWrites {
		write = f.blockingWriteAt
	}
	defer f.running.Add(-1)
	start := time.Now()
	n, err := write(p, off)
	if errors.Is(err, unix.EINVAL) && controlRaw(f.raw, clearDirect) == nil {
		n, err = write(p, off)
	}
	if time.Since(start) > quickWrite {
		f.slow.Add(1)
	} else {
		f.slow.Store(0)
	}
	return n, err
}

// blockingWriteAt is WriteAt for a write that must not keep its processor. Otherwise as many writes as there are cores
// would stop all requests.
func (f *directFile) blockingWriteAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && err == nil {
		err = controlRaw(f.raw, func(fd int) error {
			written, err := blockingPwrite(fd, p[n:], off+int64(n))
			if err == nil && written == 0 {
				return io.ErrShortWrite
			}
			n += max(written, 0)
			return err
		})
	}
	if err != nil {
		return n, &fs.PathError{Op: "write", Path: f.f.Name(), Err: err}
	}
	return n, nil
}

func clearDirect(fd int) error {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags&^unix.O_DIRECT)
	}
	return err
}
