package security

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// The files in the directory of init.
const (
	authorityKeyFile = "ca-key.pem"
	authorityFile    = "ca.pem"
	keyStoreFile     = "broker.pem"
	serverFile       = "server.properties"
	brokerDirPrefix  = "broker-"
	// nextSuffix marks a secret that renew has made, until it replaces the old one.
	nextSuffix = ".next"
)

const (
	secretMode fs.FileMode = 0o600
	publicMode fs.FileMode = 0o644
)

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// create writes a file unless it exists, and reports whether it did.
func create(path string, content []byte, mode fs.FileMode) (created bool, err error) {
	if exists(path) {
		return false, nil
	}
	err = writeWhole(path, content, mode, func(temporary string) error {
		err := os.Link(temporary, path) // unlike a rename, this cannot replace what another run has just written
		if err != nil && !exists(path) {
			return os.Rename(temporary, path) // the file system has no links
		}
		return err
	})
	return err == nil, err
}

// replace swaps a file for a new one with the same owner and mode, so that the broker can still read it.
func replace(path string, content []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	old, err := os.Stat(path)
	if err != nil {
		return err
	}
	return writeWhole(path, content, old.Mode().Perm(), func(temporary string) error {
		if err := copyOwner(temporary, old); err != nil {
			return err
		}
		return os.Rename(temporary, path)
	})
}

// writeWhole writes and syncs a temporary file, which publish then gives its name.
func writeWhole(path string, content []byte, mode fs.FileMode, publish func(temporary string) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+"-*")
	if err == nil {
		defer os.Remove(f.Name())
		_, err = f.Write(content)
		err = cmp.Or(err, f.Chmod(mode), f.Sync(), f.Close())
	}
	if err == nil {
		err = publish(f.Name())
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, cmp.Or(errors.Unwrap(err), err))
	}
	if d, err := os.Open(dir); err == nil {
		_, _ = d.Sync(), d.Close() // not every system can sync a directory
	}
	return nil
}
