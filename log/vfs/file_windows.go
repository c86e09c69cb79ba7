package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync"

	"golang.org/x/sys/windows"
)

const readWrite = windows.GENERIC_READ | windows.GENERIC_WRITE

// windowsFile is a File whose handle windowsFS can exchange between two calls.
type windowsFile struct {
	fs     *windowsFS
	name   string // as it was opened, for errors
	access uint32

	mu      sync.RWMutex
	path    string // native and current; a change also needs fs.mu
	removed bool
	handle  *os.File
	err     error // why there is no handle
}

// suspend closes the handle, and locks the file until resume.
func (f *windowsFile) suspend() {
	f.mu.Lock()
	if f.err == nil {
		f.err = f.handle.Close()
	}
}

// resume opens the file at path. If that fails, so does every later call.
func (f *windowsFile) resume(path string) {
	defer f.mu.Unlock()
	f.path = path
	if f.err == nil {
		f.handle, f.err = openShared(path, f.access, windows.OPEN_EXISTING)
	}
}

// use makes a call while the handle cannot be exchanged.
func (f *windowsFile) use(op string, call func() error) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	err := f.err
	if err == nil {
		err = call()
	}
	if err == io.EOF {
		return err
	}
	return pathError(op, f.name, err)
}

func (f *windowsFile) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.use("read", func() error {
		n, err = f.handle.ReadAt(p, off)
		return err
	})
	return n, err
}

func (f *windowsFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.use("write", func() error {
		n, err = f.handle.WriteAt(p, off)
		return err
	})
	return n, err
}

func (f *windowsFile) Truncate(size int64) error {
	return f.use("truncate", func() error { return f.handle.Truncate(size) })
}

func (f *windowsFile) Stat() (info fs.FileInfo, err error) {
	err = f.use("stat", func() error {
		info, err = f.handle.Stat()
		return err
	})
	return info, err
}

func (f *windowsFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f *windowsFile) Sync() error {
	return f.use("sync", func() error {
		switch {
		case f.removed:
			return nil
		case f.access == readWrite:
			return f.handle.Sync()
		}
		writable, err := openShared(f.path, readWrite, windows.OPEN_EXISTING) // a flush needs the right to write
		if err != nil {
			return err
		}
		return errors.Join(writable.Sync(), writable.Close())
	})
}

func (f *windowsFile) Preallocate(int64) error { return ErrUnsupported }

func (f *windowsFile) Close() error {
	f.mu.Lock()
	err := f.err
	if err == nil {
		err = f.handle.Close()
	}
	f.err = fs.ErrClosed
	f.mu.Unlock()

	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	delete(f.fs.files, f)
	return pathError("close", f.name, err)
}
