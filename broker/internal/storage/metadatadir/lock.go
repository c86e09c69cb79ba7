package metadatadir

import (
	"errors"
	"fmt"
	"io"

	"gregor/log/vfs"
)

// Lock locks all directories with take, which is logdir.Lock or logdir.LockForLook, or else none.
func Lock(fsys vfs.FS, dirs []string, take func(vfs.FS, string) (io.Closer, error)) (release func(), err error) {
	var locks []io.Closer
	release = func() {
		for _, l := range locks {
			_ = l.Close() // nothing was written through it
		}
	}
	for _, dir := range dirs {
		if info, err := fsys.Stat(dir); err != nil || !info.IsDir() {
			release()
			return nil, errors.Join(fmt.Errorf("%s is not a directory; name the log.dirs of a stopped Kafka", dir), err)
		}
		lock, err := take(fsys, dir)
		if err != nil {
			release()
			return nil, err
		}
		locks = append(locks, lock)
	}
	return release, nil
}
