package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/log/vfs"
)

// When a disk fills, operators move partitions or segments to another one and leave symbolic links, which Kafka
// follows. Only the real file system has links, so they are examined without vfs.

func isLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// isDirectory reports whether an entry of a log directory is a directory, or a link with the name of a log. A broken
// link counts, so that its partition is reported and not created again.
func isDirectory(e fs.DirEntry) bool {
	if e.Type()&fs.ModeSymlink == 0 {
		return e.IsDir()
	}
	_, kind := parseName(e.Name())
	return kind != foreign
}

var errBrokenLink = errors.New("mount that disk, or correct or remove the link")

// checkLink fails if path is a link whose target cannot be reached.
func checkLink(path string) error {
	target, err := os.Readlink(path)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(path); err != nil {
		// The cause is not wrapped, because callers take fs.ErrNotExist for something that they may create.
		return fmt.Errorf("%s is a symbolic link to %s: %v; %w", path, target, errors.Unwrap(err), errBrokenLink)
	}
	return nil
}

// isAlias reports whether an entry is a link to a partition that another log directory opens. Opened twice, the
// partition would be taken for its own redundant copy.
func (d *Dir) isAlias(e fs.DirEntry) bool {
	if e.IsDir() {
		return false
	}
	target, err := os.Stat(filepath.Join(d.Path(), e.Name()))
	if err != nil {
		return false
	}
	own := slices.Index(d.siblings, d)
	for i, other := range d.siblings {
		path := filepath.Join(other.Path(), e.Name())
		if info, err := os.Stat(path); err == nil && os.SameFile(info, target) && (i < own || !isLink(path)) {
			return true
		}
	}
	return false
}

// emptyLinked removes the files of a deleted partition whose directory is a link. The target directory, and any other
// files in it, belong to the operator.
func emptyLinked(fsys vfs.FS, dir string) error {
	if !isLink(dir) {
		return nil
	}
	entries, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if isPartitionFile(e.Name()) {
			err = errors.Join(err, fsys.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

func isPartitionFile(name string) bool {
	const offsetDigits = 20
	offset, _, _ := strings.Cut(name, ".")
	return name == topicIDFile || name == "leader-epoch-checkpoint" ||
		len(offset) == offsetDigits && strings.Trim(offset, "0123456789") == ""
}
