package log

import (
	"fmt"
)

// Close syncs the log, writes the indexes and the producer snapshot, and closes the files. Slices stay readable until
// they are released. An error means that the sync failed, so the stop was not clean. A second Close does nothing.
func (l *Log) Close() error {
	l.CheckTxnIndexes()
	l.files.Lock()
	defer l.files.Unlock()
	l.stopRebuild()
	l.pauseSyncs()
	defer l.resumeSyncs()
	if !l.markClosed() {
		return nil
	}
	defer l.releaseFiles()
	raised, err := l.flushWithoutWaking()
	l.durableRaised(raised)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writeHints(); err != nil {
		l.logger.Warn("indexes or producer snapshot cannot be written, the next start reads more", "dir", l.Dir(), "error", err)
	}
	return nil
}

// writeHints writes the indexes and the producer snapshot, which speed up the next start. They are validated when they
// are read, so they are not synced. Log.mu must be held.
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

// markClosed rejects further appends, and reports whether the log was open. It waits for an append in progress, so that
// a later sync covers every record.
func (l *Log) markClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.closed.Swap(true)
}

func (l *Log) releaseFiles() {
	l.releaseFresh(l.unswapped)
	l.unswapped = nil
	for _, d := range l.discards.lingering {
		d.room.Keep() // the files go with the directory, or at the next Open
	}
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
