package commitlog

import (
	"io"

	"gregor/log/vfs"
)

// syncedFile is a handle whose writes are durable when they return.
type syncedFile struct {
	vfs.File
	needsSync bool
}

func openSynced(fsys vfs.FS, path string) (syncedFile, error) {
	if opener, ok := fsys.(vfs.SyncOpener); ok {
		if file, err := opener.OpenSync(path); err != vfs.ErrUnsupported {
			return syncedFile{File: file}, err
		}
	}
	file, err := fsys.Open(path)
	return syncedFile{file, true}, err
}

func (f syncedFile) write(b []byte, at int64) error {
	n, err := f.WriteAt(b, at)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	if err == nil && f.needsSync {
		err = f.Sync()
	}
	return err
}

// openHandles opens a handle for each write that can be in flight.
func openHandles(fsys vfs.FS, path string) (handles []syncedFile, err error) {
	for range maxInFlight {
		file, err := openSynced(fsys, path)
		if err != nil {
			closeHandles(handles)
			return nil, err
		}
		handles = append(handles, file)
	}
	return handles, nil
}

func closeHandles(handles []syncedFile) {
	for _, file := range handles {
		_ = file.Close() // every write was durable or has been reported
	}
}

// takeHandle returns an idle handle, which the caller puts back. l.mu must be held.
func (l *Log) takeHandle() syncedFile {
	last := len(l.idle) - 1
	file := l.idle[last]
	l.idle = l.idle[:last]
	return file
}

func (l *Log) closeFile() {
	closeHandles(l.handles)
	l.handles, l.idle = nil, nil
}
