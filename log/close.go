package log

import (
	"fmt"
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
