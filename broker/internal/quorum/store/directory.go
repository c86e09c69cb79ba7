package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// DirName is the name of the quorum directory.
const DirName = "gregor-quorum"

// The directories beside it. No name ends in a hyphen and a number, which would make it a partition.
const (
	scratchName = DirName + ".tmp"  // being created or deleted, and never read
	nextName    = DirName + ".next" // complete, and about to replace the quorum directory
	asidePrefix = DirName + ".old"  // with a number: set aside
)

const (
	identityFile = "identity.json"
	databaseFile = "raft.db"
	snapshotsDir = "snapshots" // raft chooses this name
	frozenFile   = "frozen"
	originalFile = "original" // see copy.go
	revisionFile = "revision" // see copy.go
	reviewedFile = "reviewed" // only in a directory that was set aside
)

// DatabasePath returns the path of raft's log for the quorum directory in dir.
func DatabasePath(dir string) string { return filepath.Join(dir, DirName, databaseFile) }

// Find returns the one of dirs that has a quorum directory, or "" if none has. It passes over those that cannot be
// read: a broker runs without a failed disk, and reports by itself a directory that it cannot do without.
func Find(dirs ...string) (string, error) {
	var found string
	for _, dir := range dirs {
		switch _, err := locate(dir); {
		case err != nil:
		case found != "":
			return "", fmt.Errorf("%s is in both %s and %s; move the one that this node did not use last out of its directory",
				DirName, found, dir)
		default:
			found = dir
		}
	}
	return found, nil
}

// locate returns the path of the quorum directory in dir. After an interrupted Recover, that is the new one.
func locate(dir string) (string, error) {
	for _, name := range []string{nextName, DirName} {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil {
			return path, nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("look for the quorum directory: %w", err)
		}
		if _, err := os.Lstat(filepath.Join(dir, atomicfile.StagingDir, name)); err == nil {
			return path, nil // locking the log directory undoes the interrupted rename
		}
	}
	return "", fmt.Errorf("%s has %w %s", dir, ErrNotFound, DirName)
}

// claim prepares a change of the quorum directory in dir and returns its path. It fails if a node has it open, and
// completes an interrupted Recover.
func claim(dir string) (string, error) {
	path, err := locate(dir)
	if err != nil {
		return "", err
	}
	// Other errors do not matter here: a damaged directory can be set aside too.
	if db, err := openDatabase(path, readOnly); err == nil {
		_ = db.close()
	} else if errors.Is(err, bolterrors.ErrTimeout) {
		return "", explain(path, err)
	}
	return promote(dir, path)
}

// promote gives the located directory its usual name, and makes that durable.
func promote(dir, path string) (string, error) {
	current := filepath.Join(dir, DirName)
	if path == current {
		return current, syncDir(dir)
	}
	if _, err := moveAside(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return current, rename(path, current)
}

// Remove deletes the quorum directory, if there is one, and all that were set aside. Apache Kafka does not start with
// them in a log directory.
func Remove(dir string) error {
	scratch := filepath.Join(dir, scratchName)
	switch path, err := claim(dir); {
	case errors.Is(err, ErrNotFound):
	case err != nil:
		return err
	default:
		if err := os.RemoveAll(scratch); err != nil {
			return err
		}
		if err := rename(path, scratch); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		if isAside(e.Name()) || e.Name() == scratchName {
			if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	return syncDir(dir)
}

// Freeze records that the metadata is moving to another place. Open and Recover then fail with ErrFrozen.
func Freeze(dir, movedTo string) error {
	path, err := claim(dir)
	if err != nil {
		return err
	}
	file := filepath.Join(path, frozenFile)
	if err := writeFile(file+".tmp", []byte(movedTo+"\n")); err != nil {
		return err
	}
	return rename(file+".tmp", file)
}

// Thaw undoes Freeze. It does nothing if the directory is not frozen.
func Thaw(dir string) error {
	path, err := claim(dir)
	if err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(path, frozenFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(path)
}

// readFrozen returns what Freeze was given, or "" if the directory is not frozen.
func readFrozen(path string) (string, error) {
	b, err := vfs.ReadFile(vfs.OS(), filepath.Join(path, frozenFile), maxSmallFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if movedTo := strings.TrimSpace(string(b)); err != nil || movedTo != "" {
		return movedTo, err
	}
	return "an unknown place", nil
}

func checkNotFrozen(path string) error {
	movedTo, err := readFrozen(path)
	if err != nil || movedTo == "" {
		return explain(path, err)
	}
	return fmt.Errorf("%s: %w to %s; repeat gregor data meta export --zookeeper on each node, or undo it with --cancel",
		path, ErrFrozen, movedTo)
}

// rename moves a file or directory within its directory, durably.
func rename(from, to string) error {
	if err := atomicfile.RenameDir(privateFS{vfs.OS()}, from, to); err != nil {
		return err
	}
	return syncDir(filepath.Dir(to))
}

// privateFS makes directories that only their owner may enter, because the metadata has SCRAM keys.
type privateFS struct{ vfs.FS }

func (privateFS) MkdirAll(name string) error { return os.MkdirAll(name, 0o700) }

func syncDir(dir string) error { return vfs.OS().SyncDir(dir) }

func writeFile(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}
