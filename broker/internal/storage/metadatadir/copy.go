package metadatadir

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"

	"gregor/broker/internal/core/stamp"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// OriginalFile is beside the metadata of a single broker, and is a stamp with its own creation time. In a copy of the
// directory, the two differ. It does not have the time of the metadata file, which commands and operators replace
// without touching the logs. Like that file, it is always on the real file system.
const OriginalFile = "gregor-original"

// birth returns the creation time of a file as text, or "" if it is not known.
func birth(path string) string {
	nanoseconds, ok := stamp.Birth(path)
	if !ok || nanoseconds == 0 {
		return ""
	}
	return strconv.FormatInt(nanoseconds, 10)
}

// IsCopy reports whether the directory with the metadata of a single broker is known to be a copy.
func IsCopy(dir string) bool {
	path := filepath.Join(dir, OriginalFile)
	recorded, actual := stamp.Read(vfs.OS(), path), birth(path)
	return recorded != "" && actual != "" && recorded != actual
}

// MarkOriginal makes a directory count as the original, and later copies of it as copies. It always makes a new file,
// so that an older copy is noticed even if it is written over the directory, by a tool that skips unchanged files.
func MarkOriginal(dir string) error {
	fsys, path := vfs.OS(), filepath.Join(dir, OriginalFile)
	err := atomicfile.ReplaceWith(fsys, path, func(f vfs.File) error {
		if _, err := f.WriteAt(stamp.Encode(birth(path+".tmp")), 0); err != nil {
			return err
		}
		return f.Sync()
	})
	if err != nil {
		return err
	}
	if IsCopy(dir) { // the rename has changed the time, so on this file system every restart would look like a copy
		return Unmark(dir)
	}
	return fsys.SyncDir(dir)
}

// Unmark makes neither a directory nor its copies count as copies. It needs no disk space.
func Unmark(dir string) error {
	err := vfs.OS().Remove(filepath.Join(dir, OriginalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return vfs.OS().SyncDir(dir)
}
