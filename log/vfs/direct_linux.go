package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// OpenSync implements SyncOpener. Other systems lack it, since O_DSYNC does not flush the disk's cache on all of them.
func (*osFS) OpenSync(name string) (File, error) {
	file, err := openFile(name, os.O_RDWR|unix.O_DSYNC|unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) { // the file system has no direct I/O
		file, err = openFile(name, os.O_RDWR|unix.O_DSYNC)
	}
	if err != nil {
		return nil, err
	}
	return directFile{file.(*osFile)}, nil
}

// directFile goes on through the page cache if a direct write is refused, as on a disk with sectors above 4 KiB.
type directFile struct{ *osFile }

func (f directFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.osFile.WriteAt(p, off)
	if errors.Is(err, unix.EINVAL) && controlRaw(f.raw, clearDirect) == nil {
		return f.osFile.WriteAt(p, off)
	}
	return n, err
}

func clearDirect(fd int) error {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags&^unix.O_DIRECT)
	}
	return err
}
