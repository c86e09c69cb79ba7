package osfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// Writes and syncs succeed on a file that was removed, replaced or hidden by a mount, but the next start does not find
// what they have stored. Only open files are compared, because the inode number of a closed one may be reused.

// ErrVanished is a file in use that is not at its path. It is not fs.ErrNotExist, which many callers take for harmless.
var ErrVanished = errors.New("removed, replaced or unmounted while in use")

// Describe returns the result of the file's Stat method, or nil if it has none or that fails.
func Describe(file any) fs.FileInfo {
	info, _ := Stat(file) // without it, Check only looks whether the path exists
	return info
}

// Stat calls the Stat method of a file, which vfs.File does not require.
func Stat(file any) (fs.FileInfo, error) {
	if f, ok := file.(interface{ Stat() (fs.FileInfo, error) }); ok {
		return f.Stat()
	}
	return nil, errors.ErrUnsupported
}

// CheckInPlace returns ErrVanished if nothing is at path, or another file than open, which may be nil. Other failures
// of stat prove nothing, and are left to the reads and writes that meet them.
func CheckInPlace(stat func(string) (fs.FileInfo, error), path string, open fs.FileInfo) error {
	found, err := stat(path)
	if errors.Is(err, ErrVanished) {
		return err
	}
	if Vanished(err) || err == nil && open != nil && !same(found, open) {
		return fmt.Errorf("%s was %w", path, ErrVanished)
	}
	return nil
}

// Vanished reports whether an error about a file in use says that the file is gone.
func Vanished(err error) bool {
	return errors.Is(err, ErrVanished) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) ||
		errors.Is(err, syscall.ESTALE)
}

// same reports true if it cannot tell.
func same(a, b fs.FileInfo) bool {
	if simulated, ok := a.(interface{ SameFile(fs.FileInfo) bool }); ok {
		return simulated.SameFile(b)
	}
	fromOS := os.SameFile(a, a) && os.SameFile(b, b)
	return !fromOS || os.SameFile(a, b)
}
