package metadatadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Existing leaves out the directories that the next start will create.
func Existing(fsys vfs.FS, dirs []string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		_, err := fsys.Stat(dir)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// formatted reports whether any of dirs has a valid meta.properties.
func formatted(fsys vfs.FS, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		id, err := logdir.IdentityOf(fsys, dir)
		return err == nil && id.Version >= 0
	})
}

// Empty reports whether dirs hold neither a partition nor Kafka's metadata log. A missing directory is empty.
func Empty(fsys vfs.FS, dirs []string) (bool, error) {
	for _, dir := range dirs {
		s, err := logdir.Look(fsys, dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return false, err
		}
		if len(s.Partitions) > 0 || HasKRaftLog(s) {
			return false, nil
		}
	}
	return true, nil
}

// FilesRemoved reports whether the partition directories in dirs have no files, and Kafka's metadata log is not there.
func FilesRemoved(fsys vfs.FS, dirs []string) bool {
	for _, dir := range dirs {
		s, err := logdir.Look(fsys, dir)
		if err != nil || HasKRaftLog(s) || HasPartitionFiles(fsys, s) {
			return false
		}
	}
	return true
}

// HasPartitionFiles reports whether a partition of a directory has a file, or cannot be read.
func HasPartitionFiles(fsys vfs.FS, s *logdir.Survey) bool {
	return slices.ContainsFunc(s.Partitions, func(p logdir.Found) bool {
		entries, err := fsys.List(p.Path)
		return err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() })
	})
}

// HasKRaftLog reports whether a directory holds Kafka's metadata log.
func HasKRaftLog(s *logdir.Survey) bool {
	return slices.ContainsFunc(s.Others, func(o logdir.Other) bool { return o.Kind == "metadata" })
}

// hasLogs reports whether any of dirs has a log, or cannot be read.
func hasLogs(fsys vfs.FS, dirs ...string) bool {
	empty, err := Empty(fsys, dirs)
	return err != nil || !empty
}

// checkDistinct rejects two names for one directory, which would otherwise seem to be locked by another process.
func checkDistinct(dirs []string) error {
	for i, dir := range dirs {
		if first := Index(dirs[:i], dir); first >= 0 {
			return fmt.Errorf("%s and %s are the same directory; name it once", dirs[first], dir)
		}
	}
	return nil
}

// Index returns the position of dir in dirs, under whatever name, or -1.
func Index(dirs []string, dir string) int {
	return slices.IndexFunc(dirs, func(other string) bool { return sameDir(other, dir) })
}

func sameDir(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	if errFirst != nil || errSecond != nil {
		return Absolute(a) == Absolute(b)
	}
	return os.SameFile(first, second)
}

// Absolute returns the absolute form of path, or path itself if the working directory is not known.
func Absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
