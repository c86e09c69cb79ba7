package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"gregor/log/vfs"
)

// StagingDir holds, under their old names, the directories that RenameDir is moving file by file. It is beside them,
// and exists only for that time. Kafka refuses to start with it, and so never opens a part of a partition.
const StagingDir = "gregor-renaming"

// RenameDir renames a directory within its parent. The caller syncs the parent, and calls UndoRenames after a crash.
//
// overlayfs answers with EXDEV if the directory comes from a lower layer, such as a container's image. The files then
// move to a new directory, which can be renamed. That rename commits the change, and anything short of it is undone.
func RenameDir(fsys vfs.FS, from, to string) error {
	if err := fsys.Rename(from, to); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	staging := filepath.Join(filepath.Dir(from), StagingDir)
	staged := filepath.Join(staging, filepath.Base(from))
	defer fsys.Remove(staging) //nolint:errcheck // fails while it holds a directory, whose files must stay

	err := makeStaged(fsys, staged)
	if err == nil {
		err = moveEntries(fsys, from, staged)
	}
	if err == nil {
		err = fsys.Rename(staged, to)
	}
	if err != nil {
		// The cause is not wrapped, because callers take fs.ErrNotExist to mean that the directory is gone.
		return fmt.Errorf("moving the files of %s, which its file system cannot rename: %v",
			from, errors.Join(err, move(fsys, staged, from)))
	}
	return nil
}

// UndoRenames durably restores the directories in parent whose RenameDir was interrupted. None may be in progress.
func UndoRenames(fsys vfs.FS, parent string) error {
	staging := filepath.Join(parent, StagingDir)
	if _, err := fsys.Stat(staging); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := moveEntries(fsys, staging, parent); err != nil {
		return fmt.Errorf("undoing an interrupted rename in %s: %w", parent, err)
	}
	return nil
}

// makeStaged durably creates a directory in StagingDir.
func makeStaged(fsys vfs.FS, staged string) error {
	err := fsys.MkdirAll(staged)
	if errors.Is(err, fs.ErrNotExist) { // another RenameDir has just removed the empty StagingDir
		err = fsys.MkdirAll(staged)
	}
	if err != nil {
		return err
	}
	staging := filepath.Dir(staged)
	return errors.Join(fsys.SyncDir(staging), fsys.SyncDir(filepath.Dir(staging)))
}

// moveEntries durably moves everything in from into the directory to, and removes from.
func moveEntries(fsys vfs.FS, from, to string) error {
	entries, err := fsys.List(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := move(fsys, filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	if err := errors.Join(fsys.SyncDir(to), fsys.SyncDir(from)); err != nil {
		return err
	}
	if err := fsys.Remove(from); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(from))
}

// move moves a file or a directory. It merges directories, and never replaces a file.
func move(fsys vfs.FS, from, to string) error {
	switch existing, err := fsys.Stat(to); {
	case err == nil && existing.IsDir():
		return moveEntries(fsys, from, to)
	case err == nil:
		return fmt.Errorf("%s belongs at %s, which exists too; keep one of them, and move the other away", from, to)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	refusal := fsys.Rename(from, to)
	if !errors.Is(refusal, syscall.EXDEV) {
		return refusal
	}
	if info, err := fsys.Stat(from); err != nil || !info.IsDir() {
		return refusal
	}
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	if err := fsys.SyncDir(filepath.Dir(to)); err != nil {
		return err
	}
	return moveEntries(fsys, from, to)
}
