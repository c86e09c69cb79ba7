package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// nativePath returns the absolute form of name that Windows takes literally. Otherwise it limits the length, and takes
// a partition such as aux.events-0 for a device.
func nativePath(name string) string {
	child, err := filepath.Abs(filepath.Join(name, "x")) // only the last part can name a device
	if err != nil || name == "" {
		return name
	}
	if strings.HasPrefix(child, `\\`) { // a share, or literal already
		return filepath.Dir(child)
	}
	return `\\?\` + filepath.Dir(child)
}

// pathError reports an error under the caller's name for the file, and a full disk as ENOSPC. It passes nil on.
func pathError(op, name string, err error) error {
	if err == nil {
		return nil
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	switch err {
	case windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL:
		err = syscall.ENOSPC
	case windows.ERROR_DISK_QUOTA_EXCEEDED:
		err = syscall.EDQUOT
	case windows.ERROR_SHARING_VIOLATION: // the disk is sound, and the caller may try again
		err = fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// retryBusy repeats a call for about a second while its file is in use. Virus scanners and indexers open new files.
func retryBusy(call func() error) error {
	for delay := time.Millisecond; ; delay *= 2 {
		err := call()
		busy := errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if !busy || delay > time.Second {
			return err
		}
		time.Sleep(delay)
	}
}

// openShared opens a file so that it can be deleted while it is open, which os.OpenFile does not allow.
func openShared(path string, access, disposition uint32) (*os.File, error) {
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	encoded, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	var handle windows.Handle
	err = retryBusy(func() (err error) {
		handle, err = windows.CreateFile(encoded, access, share, nil, disposition, windows.FILE_ATTRIBUTE_NORMAL, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(handle), path), nil
}

// lockFile locks a byte far beyond the content, because others cannot read a locked range.
func lockFile(f *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &windows.Overlapped{OffsetHigh: 1})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

func usage(dir string) (Usage, error) {
	var free, total uint64
	encoded, err := windows.UTF16PtrFromString(filepath.Clean(dir) + `\`) // a share needs the backslash
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(encoded, &free, &total, nil)
	}
	return Usage{Total: int64(total), Free: int64(free)}, pathError("statfs", dir, err)
}
