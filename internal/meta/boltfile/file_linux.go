package boltfile

import (
	"os"
	"path/filepath"

	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"
)

// createInMemory returns an empty file that is on no disk. Errors name it like the file that it is a copy of.
func createInMemory(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate(filepath.Base(name), unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// openLocked opens and locks a file as bbolt does.
func openLocked(name string, readOnly bool) (*os.File, error) {
	flag, lock := os.O_RDWR|os.O_CREATE, unix.LOCK_EX
	if readOnly {
		flag, lock = os.O_RDONLY, unix.LOCK_SH
	}
	f, err := os.OpenFile(name, flag, 0o600)
	if err != nil {
		return nil, err
	}
	if err = unix.Flock(int(f.Fd()), lock|unix.LOCK_NB); err == nil {
		return f, nil
	}
	_ = f.Close() // nothing was written
	if err == unix.EWOULDBLOCK {
		return nil, bolterrors.ErrTimeout
	}
	return nil, err
}

func duplicate(f *os.File) (*os.File, error) {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), f.Name()), nil
}

// redirect makes handle refer to the file of target. A mapping that was made through handle keeps its file.
func redirect(handle, target *os.File) error {
	return os.NewSyscallError("dup3", unix.Dup3(int(target.Fd()), int(handle.Fd()), unix.O_CLOEXEC))
}

// discard frees the memory of a range, which then reads as zeros.
func discard(f *os.File, begin, end int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, begin, end-begin)
}
