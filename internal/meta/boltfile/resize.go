package boltfile

import (
	"io/fs"
	"strings"

	"gregor/internal/files/osfile"
)

// ResizeCause restores the cause if the file at path could not grow for lack of space, which bbolt reports only as
// text. It returns any other error as it is.
func ResizeCause(err error, path string) error {
	if err == nil || !strings.HasPrefix(err.Error(), "file resize error: ") {
		return err
	}
	for _, errno := range osfile.NoSpaceErrnos() {
		if strings.HasSuffix(err.Error(), errno.Error()) {
			return &fs.PathError{Op: "truncate", Path: path, Err: errno}
		}
	}
	return err
}
