package store

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"
	"syscall"

	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/broker/internal/quorum/state"
	"gregor/internal/files/osfile"
	"gregor/internal/meta"
)

// Errors to match with errors.Is. Damage matches [meta.ErrDamaged], and a failed write [meta.ErrFailed].
var (
	ErrNotFound = errors.New("no quorum directory")
	ErrInUse    = errors.New("in use by another process")
	ErrFrozen   = errors.New("the cluster's metadata has moved")
)

// DamageError is a quorum directory that lacks a part, or has a wrong one.
type DamageError struct {
	Path string
	Err  error // matches meta.ErrDamaged
}

// Error names the damage and the fix.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s: %v; start the node, which will move that directory aside and copy the metadata from the "+
		"others; if they have no majority, first run gregor cluster recover on one of them", e.Path, e.Err)
}

// Unwrap returns the damage.
func (e *DamageError) Unwrap() error { return e.Err }

func missing(what string) error { return fmt.Errorf("%s is missing", what) }

// explain adds the directory and the fix to an error from reading it. What the system did not report is damage.
func explain(path string, err error) error {
	var errno syscall.Errno
	switch {
	case err == nil:
		return nil
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("%s is %w; stop the broker first", path, ErrInUse)
	case isDiskFull(err):
		return fmt.Errorf("open %s: %w; free some disk space", path, err)
	case errors.Is(err, state.ErrNewerFormat), errors.As(err, &errno) && errno != syscall.ENOTDIR:
		return fmt.Errorf("open %s: %w", path, err)
	case !errors.Is(err, meta.ErrDamaged):
		err = fmt.Errorf("%w: %v", meta.ErrDamaged, err)
	}
	return &DamageError{Path: path, Err: err}
}

// isDiskFull tells a file that could not grow, where nothing is lost, from a failed sync, after which nothing is known.
func isDiskFull(err error) bool {
	cause, ok := errors.AsType[*fs.PathError](err)
	return ok && cause.Op != "sync" && osfile.NoSpace(cause)
}

// guard turns into errors the panics and memory faults with which bbolt meets a damaged or truncated file.
func guard(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %s: %v", meta.ErrDamaged, databaseFile, p)
		}
	}()
	return f()
}
