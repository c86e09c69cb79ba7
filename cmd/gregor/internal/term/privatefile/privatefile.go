package privatefile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Draft is a file that has been written under a temporary name.
type Draft struct {
	path, temporary string
	replace         bool
}

// Prepare writes content beside path, so that a command learns of a problem before it changes anything else. Without
// replace, the error for a path that exists wraps fs.ErrExist. The caller calls Discard.
func Prepare(path string, content []byte, replace bool) (Draft, error) {
	switch info, err := os.Lstat(path); {
	case err == nil && !info.Mode().IsRegular():
		return Draft{}, fmt.Errorf("%s is a link, a directory or a device; name a regular file", path)
	case err == nil && !replace:
		return Draft{}, fmt.Errorf("%s: %w", path, fs.ErrExist)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return Draft{}, failure(path, err)
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".gregor-*") // with the mode 0600
	if err != nil {
		return Draft{}, failure(path, err)
	}
	d := Draft{path, f.Name(), replace}
	_, err = f.Write(content)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		d.Discard()
		return Draft{}, failure(path, err)
	}
	return d, nil
}

// Publish gives the file its name.
func (d Draft) Publish() error {
	err := os.Link(d.temporary, d.path)                            // unlike a rename, this cannot replace what another program has just written
	if err != nil && (d.replace || !errors.Is(err, fs.ErrExist)) { // some file systems have no links
		err = os.Rename(d.temporary, d.path)
	}
	if err != nil {
		return failure(d.path, err)
	}
	if dir, err := os.Open(filepath.Dir(d.path)); err == nil {
		_, _ = dir.Sync(), dir.Close() // not every system can sync a directory
	}
	return nil
}

// Discard removes the temporary name. A published file stays.
func (d Draft) Discard() { _ = os.Remove(d.temporary) }

// failure leaves out the temporary name, which the user has not chosen.
func failure(path string, err error) error {
	return fmt.Errorf("cannot write %s: %w", path, cmp.Or(errors.Unwrap(err), err))
}
