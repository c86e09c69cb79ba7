package bucket

import (
	"os"
	"strings"

	"gregor/log/vfs"
)

// privateSuffix ends the keys of the objects with a backup's metadata, which includes the keys of SCRAM users.
const privateSuffix = ".part"

// realFS is the file system of the machine, where files have permissions.
type realFS struct{ vfs.FS }

// create makes the unfinished file for an object. A private one gets its mode at once, because a later change would
// not affect a reader that has already opened it.
func (f *folder) create(upload, key string) (vfs.File, error) {
	name := f.path(upload)
	if _, hasModes := f.fs.(realFS); !hasModes || !strings.HasSuffix(key, privateSuffix) {
		return f.fs.Create(name)
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := file.Close(); err != nil {
		return nil, err
	}
	return f.fs.Open(name)
}
