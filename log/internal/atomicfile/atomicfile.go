package atomicfile

import (
	"errors"
	"io/fs"

	"gregor/log/vfs"
)

// Replace writes content to path.tmp, syncs it and renames it, as Kafka does. The caller syncs the directory.
func Replace(fsys vfs.FS, path string, content []byte) error {
	if err := WriteSynced(fsys, path+".tmp", content); err != nil {
		return err
	}
	return fsys.Rename(path+".tmp", path)
}

// WriteSynced makes a synced file with content, in place of any of that name.
func WriteSynced(fsys vfs.FS, name string, content []byte) error {
	f, err := fsys.Create(name)
	if errors.Is(err, fs.ErrExist) { // of a crash
		if err := fsys.Remove(name); err != nil {
			return err
		}
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
