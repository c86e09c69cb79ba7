package boltfile

import (
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"gregor/log/vfs"
)

// Create durably creates an empty database. A power cut or a full disk never leaves a partial one at path.
func Create(path string) error {
	fsys := vfs.OS()
	tmp := path + ".tmp"
	if err := fsys.Remove(tmp); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	f, _, err := OpenDB(tmp, bbolt.Options{}) // writes and syncs the first pages
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	if err := fsys.Rename(tmp, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}
