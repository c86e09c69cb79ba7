package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/files/atomicfile"
	"gregor/log/vfs"
)

// Close syncs, writes indexes and producer snapshot, and closes the files. Slices stay readable until they are released. The
// error is that of the sync: then the stop was not clean. A second Close does nothing.
func (l *Log) Close() error {
	l.files.Lock()
	defer l.files.Unlock()
	l.stopRebuild()
	l.pauseSyncs()
	defer l.resumeSyncs()
	if !l.markClosed() {
		return nil
	}
	defer l.releaseFiles()
	if err := l.flushPaused(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writeHints(); err != nil {
		l.logger.Warn("indexes or producer snapshot cannot be written, the next start reads more", "dir", l.Dir(), "error", err)
	}
	return nil
}

// writeHints writes what spares the next start work. It is checked when it is read, so it is not worth a sync each.
// Log.mu must be held.
func (l *Log) writeHints() error {
	if end := l.EndOffset(); l.changed && end != (*l.list.Load())[0].base {
		if err := l.sealForRoll(l.list.Load().active(), end); err != nil {
			return err
		}
		l.pruneSnapshots()
	}
	return l.keepIdleTimes()
}

// Abandon closes the files without syncing or writing anything.
func (l *Log) Abandon() {
	l.files.Lock()
	defer l.files.Unlock()
	l.stopRebuild()
	l.pauseSyncs()
	defer l.resumeSyncs()
	if l.markClosed() {
		l.releaseFiles()
	}
}

// markClosed ends appending; false says that it had ended before. An append that is under way is waited for, so that a sync after shut
// covers all.
func (l *Log) markClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed.Swap(true)
}

// releaseFiles gives the files up and tells whoever waits.
func (l *Log) releaseFiles() {
	l.mu.Lock()
	for _, s := range *l.list.Load() {
		s.retire()
	}
	l.mu.Unlock()
	l.detach()
	l.waiters.wakeAll()
}

// Delete closes the log and removes its directory.
func (l *Log) Delete() error {
	l.Abandon()
	if err := l.fs.RemoveAll(l.Dir()); err != nil {
		return fmt.Errorf("deleting log %s: %w", l.Dir(), err)
	}
	return nil
}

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

// readAt reads n bytes at pos.
func readAt(file vfs.File, pos int64, n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := file.ReadAt(b, pos); err != nil {
		return nil, noEOF(err)
	}
	return b, nil
}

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
