package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// Dir returns the directory of the log.
func (l *Log) Dir() string { return *l.dir.Load() }

func (l *Log) parentDir() string { return filepath.Dir(l.Dir()) }

// Rename moves the directory; the log stays open. The caller syncs the parent directories.
func (l *Log) Rename(newDir string) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.stopRebuild()
	l.pauseSyncs()
	defer l.resumeSyncs()
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := l.renameWith(func() (string, error) { return newDir, atomicfile.RenameDir(l.fs, l.Dir(), newDir) })
	if err != nil {
		return fmt.Errorf("renaming log %s: %w", l.Dir(), err)
	}
	l.dir.Store(&newDir)
	return nil
}

// rename is a move of the log's directory. While it is in progress, a file may be missing under both paths.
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

func (l *Log) openRead(name string) (vfs.File, error) { return l.openWith(l.fs.OpenRead, name) }

// replaceFile replaces a small file by a rename, without a sync.
func (l *Log) replaceFile(name string, content []byte) error {
	return atomicfile.ReplaceHint(l.fs, filepath.Join(l.Dir(), name), content)
}

// writeFile creates a file. If one exists, a crash has left it, and it is replaced.
func writeFile(fsys vfs.FS, path string, content []byte) error {
	f, err := fsys.Create(path)
	if err != nil {
		if removeErr := fsys.Remove(path); removeErr != nil {
			return err
		}
		if f, err = fsys.Create(path); err != nil {
			return err
		}
	}
	_, err = f.WriteAt(content, 0)
	return errors.Join(err, f.Close())
}

// FoundAtOpen reports whether Open saw a file that is named like a segment but has the foreign extension ext. It saves
// the owner of such files from listing every directory again.
func (l *Log) FoundAtOpen(ext string) bool { return slices.Contains(l.otherExts, ext) }

// maxOtherExts bounds the memory that stray files can use.
const maxOtherExts = 64

func (l *Log) noteOtherExt(ext string) {
	if len(l.otherExts) < maxOtherExts && !l.FoundAtOpen(ext) {
		l.otherExts = append(l.otherExts, ext)
	}
}
