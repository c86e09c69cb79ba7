package metadatadir

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// SearchPath is log.dirs, followed by metadata.log.dir if that is another directory.
func SearchPath(conf *config.Server) []string {
	if conf.MetadataLogDir == "" || Index(conf.LogDirs, conf.MetadataLogDir) >= 0 {
		return conf.LogDirs
	}
	return append(slices.Clip(conf.LogDirs), conf.MetadataLogDir)
}

// FindConfigured is Find for a broker's settings. New metadata goes to metadata.log.dir, unless that
// is empty beside directories that have been used: then it may be the mount point of a missing disk.
func FindConfigured(fsys vfs.FS, conf *config.Server) (Location, error) {
	dirs := SearchPath(conf)
	l, err := Find(fsys, dirs)
	if want := conf.MetadataLogDir; want != "" && !l.Exists && (formatted(fsys, want) || !formatted(fsys, dirs...)) {
		l.Dir = dirs[Index(dirs, want)]
	}
	return l, err
}

// Require is Find for commands that need existing metadata.
func Require(fsys vfs.FS, dirs []string) (Location, error) {
	l, err := Find(fsys, dirs)
	if err == nil && !l.Exists {
		err = l.NotFound()
	}
	return l, err
}

// Find looks for the embedded metadata in all of dirs. If there is none, it belongs in the first.
func Find(fsys vfs.FS, dirs []string) (Location, error) {
	l := Location{Searched: dirs, Dir: dirs[0]}
	if err := checkDistinct(dirs); err != nil {
		return l, err
	}
	found := metadataFiles(fsys, dirs)
	if len(found) == 0 {
		return l, checkNoLocation(fsys, dirs)
	}
	l.Dir, l.Exists = found[0].dir, true
	for _, other := range found[1:] {
		// Earlier versions created a second file when log.dirs was reordered, and used the one in the first directory.
		// Every start writes the file, so if that one is also the newest, the broker continues as it last ran.
		if l.Dir != dirs[0] || !found[0].modified.After(other.modified) {
			return l, &TwinError{found, dirs}
		}
		l.Ignored = append(l.Ignored, filepath.Join(other.dir, meta.FileName))
	}
	return l, nil
}

type metadataFile struct {
	dir      string
	modified time.Time
}

func (f metadataFile) String() string {
	return fmt.Sprintf("%s (written %s)", f.dir, f.modified.Format(time.RFC3339))
}

// metadataFiles skips directories that cannot be read. Adoption reports them before any metadata is created.
func metadataFiles(fsys vfs.FS, dirs []string) (found []metadataFile) {
	for _, dir := range dirs {
		file := filepath.Join(dir, meta.FileName)
		if info, err := os.Lstat(file); err == nil && !neverWritten(fsys, file, dirs) {
			found = append(found, metadataFile{dir, info.ModTime()})
		}
	}
	return found
}

// neverWritten recognizes the zero-filled file that a power cut in the first start of an earlier version could leave.
// A file is larger than bbolt's four initial pages once it has held topics, so there zeros are damage.
func neverWritten(fsys vfs.FS, file string, dirs []string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() > maxUnusedMetadataSize {
		return false
	}
	page := make([]byte, os.Getpagesize())
	for left := info.Size(); left > 0; {
		n, err := f.Read(page)
		if err != nil || bytes.Count(page[:n], []byte{0}) != n {
			return false
		}
		left -= int64(n)
	}
	return info.Size() <= int64(4*len(page)) || !hasLogs(fsys, dirs...)
}
