package metadatadir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/meta"
	"gregor/log/vfs"
)

const (
	// LocationFile is in every log directory that does not hold the embedded metadata, and names the one that does.
	// Without it, such a directory looks like one of Apache Kafka, and would be given new metadata.
	LocationFile    = "gregor-meta.location"
	maxLocationSize = 8 << 10
	// maxUnusedMetadataSize is the size of a metadata file with its reserved space, before it grows.
	maxUnusedMetadataSize = 1 << 20
)

// Location says where the embedded metadata is, or where it is to be created.
type Location struct {
	Searched []string
	Dir      string
	Exists   bool
	Ignored  []string // older metadata files in other directories
}

// File returns the path of the metadata file.
func (l Location) File() string { return filepath.Join(l.Dir, meta.FileName) }

// NotFound returns the error for a command that needs metadata and has found none.
func (l Location) NotFound() error {
	_, err := os.Stat(l.File())
	return fmt.Errorf("%s has no metadata of gregor; name all of log.dirs, and metadata.log.dir if it is set: %w",
		strings.Join(l.Searched, ","), cmp.Or(err, fs.ErrNotExist))
}

// Twins describes a location that has ignored files.
func (l Location) Twins(fsys vfs.FS) *TwinError {
	return &TwinError{metadataFiles(fsys, l.Searched), l.Searched}
}

// Open opens or creates the metadata. The directories must be locked.
func (l Location) Open(fsys vfs.FS) (*meta.Local, error) {
	if !l.Exists && neverWritten(fsys, l.File(), l.Searched) {
		if err := os.Remove(l.File()); err != nil {
			return nil, fmt.Errorf("replacing a zero-filled metadata file: %w", err)
		}
	}
	return meta.OpenLocal(l.File())
}

// Record writes the location file into the other directories. An unformatted one may be a bare mount point.
func (l Location) Record(fsys vfs.FS) error {
	want := []byte(Absolute(l.Dir) + "\n")
	var errs []error
	for _, dir := range l.Searched {
		file := filepath.Join(dir, LocationFile)
		have, err := vfs.ReadFile(fsys, file, maxLocationSize)
		switch {
		case dir == l.Dir && err == nil:
			errs = append(errs, fsys.Remove(file))
		case dir != l.Dir && !bytes.Equal(have, want) && formatted(fsys, dir):
			// Only the file's existence must be durable. Its content is for the error message.
			errs = append(errs, os.WriteFile(file, want, 0o644), fsys.SyncDir(dir))
		}
	}
	return errors.Join(errs...)
}

// checkNoLocation fails if one of dirs, none of which has the metadata, says that it exists elsewhere.
func checkNoLocation(fsys vfs.FS, dirs []string) error {
	for _, dir := range dirs {
		if home, err := vfs.ReadFile(fsys, filepath.Join(dir, LocationFile), maxLocationSize); err == nil {
			return &LostError{Home: string(bytes.TrimSpace(home)), searched: dirs}
		}
	}
	return nil
}
