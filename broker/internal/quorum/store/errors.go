package store

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"
	"strings"
	"syscall"

	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/broker/internal/quorum/state"
	"gregor/broker/meta"
	"gregor/internal/syserr"
)

// Errors to match with errors.Is. Damage matches [meta.ErrDamaged], and a failed write [meta.ErrFailed].
var (
	ErrNotFound = errors.New("no quorum directory")
	ErrInUse    = errors.New("in use by another process")
	ErrFrozen   = errors.New("the cluster's metadata has moved")
)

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
	return fmt.Errorf("%s: %w; move that directory out of the data directory and start the node, which then copies the "+
		"metadata from the others; if they have no majority, first run gregor cluster recover on one of them", path, err)
}

// isDiskFull tells a file that could not grow, where nothing is lost, from a failed sync, after which nothing is known.
func isDiskFull(err error) bool {
	var pathErr *fs.PathError
	for _, errno := range syserr.NoSpaceErrnos() {
		if errors.As(err, &pathErr) && pathErr.Op != "sync" && errors.Is(err, errno) {
			return true
		}
		// bbolt reports this one only as text.
		if text := err.Error(); strings.HasPrefix(text, "file resize error: ") && strings.HasSuffix(text, errno.Error()) {
			return true
		}
	}
	return false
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
