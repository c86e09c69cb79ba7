package atomicfile

import (
	"errors"
	"io/fs"

	"gregor/log/vfs"
)

// Replace writes content to path.tmp, syncs it and renames it, as Kafka does. The caller syncs the directory.
func Replace(fsys vfs.FS, path string, content []byte) error {
	return ReplaceWith(fsys, path, synced(content))
}

// ReplaceHint is Replace without the sync, for a file that a power cut may damage because its reader checks it.
func ReplaceHint(fsys vfs.FS, path string, content []byte) error {
	return ReplaceWith(fsys, path, func(f vfs.File) error {
		_, err := f.WriteAt(content, 0)
		return err
	})
}

// ReplaceWith is Replace for content that fill writes and syncs.
func ReplaceWith(fsys vfs.FS, path string, fill func(vfs.File) error) error {
	temporary := path + ".tmp"
	err := write(fsys, temporary, fill)
	if err == nil {
		err = fsys.Rename(temporary, path)
	}
	if err != nil {
		_ = fsys.Remove(temporary) // only frees space; the next attempt removes it too
	}
	return err
}

// WriteSynced makes a synced file with content, in place of any of that name.
func WriteSynced(fsys vfs.FS, name string, content []byte) error {
	return write(fsys, name, synced(content))
}

func synced(content []byte) func(vfs.File) error {
	return func(f vfs.File) error {
		if _, err := f.WriteAt(content, 0); err != nil {
			return err
		}
		return f.Sync()
	}
}

func write(fsys vfs.FS, name string, fill func(vfs.File) error) error {
	f, err := fsys.Create(name)
	if errors.Is(err, fs.ErrExist) { // left by a crash
		if err := fsys.Remove(name); err != nil {
			return err
		}
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	err = fill(f)
	return errors.Join(err, f.Close())
}
