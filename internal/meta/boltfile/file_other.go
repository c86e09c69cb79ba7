//go:build !linux

package boltfile

import (
	"errors"
	"os"
)

// There is no copy in memory here, so only the first of these is called.

func createInMemory(string) (*os.File, error)   { return nil, errors.ErrUnsupported }
func openLocked(string, bool) (*os.File, error) { return nil, errors.ErrUnsupported }
func duplicate(*os.File) (*os.File, error)      { return nil, errors.ErrUnsupported }
func redirect(_, _ *os.File) error              { return errors.ErrUnsupported }
func discard(*os.File, int64, int64) error      { return errors.ErrUnsupported }
