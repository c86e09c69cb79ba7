package temporary

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/meta/boltfile"
	"gregor/log/vfs"
)

// Dir is the temporary directory of a broker. The methods of a nil Dir change nothing.
type Dir struct {
	path    string
	created bool
}

// Choose picks a name for the directory. It returns nil if the broker's data is not temporary.
func Choose(conf *config.Server) (*Dir, error) {
	if !config.TemporaryData.Of(conf) {
		return nil, nil
	}
	parent := os.TempDir()
	if strings.Contains(parent, ",") { // log.dirs would split it into directories that are not ours
		return nil, fmt.Errorf("the path for temporary files, %q, has a comma; set TMPDIR (TMP on Windows) to another one",
			parent)
	}
	return &Dir{path: filepath.Join(parent, "gregor-dev-"+rand.Text()[:12])}, nil
}

// Settings returns the weakest layer of the broker's settings. Package config recognizes it by its origin.
func (d *Dir) Settings() config.Layer {
	if d == nil {
		return config.Layer{}
	}
	return config.Layer{Origin: config.TemporaryData.Name(), Values: map[string]string{
		"log.dirs":                d.path,
		"gregor.commit.log.bytes": "0", // it only saves syncs
	}}
}

// Create makes the directory. It fails if one exists, so Remove deletes only what this run has written.
func (d *Dir) Create() error {
	if d == nil {
		return nil
	}
	if err := os.Mkdir(d.path, 0o700); err != nil {
		return fmt.Errorf("cannot make a temporary directory: %w; set TMPDIR (TMP on Windows), or name a data directory",
			err)
	}
	d.created = true
	return nil
}

// Remove deletes the directory, whose files must be closed.
func (d *Dir) Remove() error {
	if d == nil || !d.created {
		return nil
	}
	return vfs.OS().RemoveAll(d.path)
}

// CreateMetadata creates and opens a metadata file that is never synced.
func CreateMetadata(path string) (*meta.Local, error) {
	if err := boltfile.CreateUnsynced(path); err != nil {
		return nil, fmt.Errorf("creating the metadata file: %w", err)
	}
	tree, err := meta.OpenLocal(path)
	if err != nil {
		return nil, err
	}
	tree.StopSyncing()
	return tree, nil
}
