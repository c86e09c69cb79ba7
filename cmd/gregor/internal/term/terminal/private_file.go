package terminal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// PrivateFile is a file that has been written under a temporary name.
type PrivateFile struct {
	path, temporary string
	replace         bool
}

// PreparePrivateFile writes content beside path, so that a command learns of a problem before it changes anything else.
// Without replace, the error for a path that exists wraps fs.ErrExist. The caller calls Discard.
func PreparePrivateFile(path string, content []byte, replace bool) (PrivateFile, error) {
	switch info, err := os.Lstat(path); {
	case err == nil && !info.Mode().IsRegular():
		return PrivateFile{}, fmt.Errorf("%s is a link, a directory or a device; name a regular file", path)
	case err == nil && !replace:
		return PrivateFile{}, fmt.Errorf("%s: %w", path, fs.ErrExist)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return PrivateFile{}, privateFileError(path, err)
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".gregor-*") // with the mode 0600
	if err != nil {
		return PrivateFile{}, privateFileError(path, err)
	}
	d := PrivateFile{path, f.Name(), replace}
	_, err = f.Write(content)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		d.Discard()
		return PrivateFile{}, privateFileError(path, err)
	}
	return d, nil
}

// Publish gives the file its name.
func (d PrivateFile) Publish() error {
	err := os.Link(d.temporary, d.path)                            // unlike a rename, this cannot replace what another program has just written
	if err != nil && (d.replace || !errors.Is(err, fs.ErrExist)) { // some file systems have no links
		err = os.Rename(d.temporary, d.path)
	}
	if err != nil {
		return privateFileError(d.path, err)
	}
	if dir, err := os.Open(filepath.Dir(d.path)); err == nil {
		_, _ = dir.Sync(), dir.Close() // not every system can sync a directory
	}
	return nil
}

// Discard removes the temporary name. A published file stays.
func (d PrivateFile) Discard() { _ = os.Remove(d.temporary) }

// privateFileError leaves out the temporary name, which the user has not chosen.
func privateFileError(path string, err error) error {
	return fmt.Errorf("cannot write %s: %w", path, cmp.Or(errors.Unwrap(err), err))
}
