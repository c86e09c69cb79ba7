package log

import (
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/log/vfs"
)

// rename is a change of the log's directory. While it lasts, a file may be in neither the old nor the new one.
type rename struct {
	done chan struct{}
	dir  string // where the files are once done is closed
}

// renameWith runs change, which returns the new directory and must not open a file of the log. Log.files must be held.
func (l *Log) renameWith(change func() (dir string, err error)) (string, error) {
	r := &rename{done: make(chan struct{}), dir: l.Dir()}
	l.lastRename.Store(r)
	defer close(r.done)
	dir, err := change()
	if err == nil {
		r.dir = dir
	}
	return dir, err
}

// openWith opens a file in the log's directory. It waits for a rename before it reports that the file is missing,
// because that means damage for a segment, and no aborted transactions for a transaction index.
func (l *Log) openWith(open func(path string) (vfs.File, error), name string) (vfs.File, error) {
	var awaited *rename
	for dir := l.Dir(); ; dir = awaited.dir {
		f, err := open(filepath.Join(dir, name))
		last := l.lastRename.Load()
		if last == awaited || !errors.Is(err, fs.ErrNotExist) {
			return f, err
		}
		<-last.done
		awaited = last
	}
}
