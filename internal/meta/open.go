package meta

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/internal/meta/boltfile"
)

// FileName is the name of Local's file in a data directory.
const FileName = "gregor-meta.db"

// OpenLocal opens the tree in the file at path, or makes it with nothing but the root. The directory must exist. The whole file is read and
// checked. Errors name the file and what to do. A caller that may create the file must hold the directory's lock.
func OpenLocal(path string) (*Local, error) {
	if err := createIfMissing(path); err != nil {
		return nil, err
	}
	checked, err := checkFile(path)
	if err != nil {
		return nil, openError(path, err)
	}
	l := &Local{path: path, now: time.Now, ephemeral: map[string]node{}, watchers: map[string]map[*watcher]struct{}{}}
	err = l.guard(func() (err error) {
		l.file, l.db, err = boltfile.OpenDB(path, bbolt.Options{FreelistType: bbolt.FreelistMapType})
		return err
	})
	if err != nil {
		return nil, openError(path, err)
	}
	if err := l.resume(checked); err != nil {
		return nil, openError(path, errors.Join(err, l.file.Close()))
	}
	_ = reserve(path) // see there: the tree works without
	return l, nil
}

// createIfMissing creates the file under another name first, so that a power cut or a full disk never leaves a
// partial one. An empty file counts as missing.
func createIfMissing(path string) error {
	info, err := os.Lstat(path)
	empty := err == nil && info.Mode().IsRegular() && info.Size() == 0
	if _, err := os.Stat(path); !empty && !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if target, err := os.Readlink(path); err == nil {
		return fmt.Errorf("metadata file %s is a symbolic link to %s: %w; mount that disk, or correct the link",
			path, target, os.ErrNotExist)
	}
	if err := boltfile.Create(path); err != nil {
		return fmt.Errorf("create metadata file %s: %w", path, err)
	}
	return nil
}

// resume continues from what checkFile has read, unless another process has had the file in between.
func (l *Local) resume(c contents) error {
	l.sum = c.sum
	l.nodeSums = c.nodeSums
	l.born = c.born
	return l.readTx(func(tx *bbolt.Tx) error {
		if uint64(tx.ID()) != c.transaction {
			return bolterrors.ErrTimeout
		}
		return nil
	})
}

// guard makes errors of the panics and memory faults with which bbolt meets a damaged or cut file, which it maps into memory.
func (l *Local) guard(f func() error) (err error) {
	before := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(before)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	return f()
}

func openError(path string, err error) error {
	var errno syscall.Errno
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("metadata file %s is in use by another process; stop that one, or use another data directory", path)
	case errors.As(err, &errno):
		return fmt.Errorf("open metadata file %s: %w", path, err)
	case !errors.Is(err, ErrDamaged):
		err = fmt.Errorf("%w: %w", ErrDamaged, err) // all else that bbolt says is about the content
	}
	return fmt.Errorf("metadata file %s: %w; put a good copy in its place. To go on without the settings of topics, users "+
		"and quotas, run gregor repair with the broker's --data-dir or --config", path, err)
}
