package logdir

import (
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/internal/files/atomicfile"
	"gregor/log/vfs"
)

// replaceFile replaces a small file in dir, which the caller syncs.
func replaceFile(fsys vfs.FS, dir, name string, content []byte) error {
	return atomicfile.Replace(fsys, filepath.Join(dir, name), content)
}

// readIfThere reads a small file; ok is false if there is none.
func readIfThere(fsys vfs.FS, name string, limit int64) (b []byte, ok bool, err error) {
	b, err = vfs.ReadFile(fsys, name, limit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return b, err == nil, err
}
