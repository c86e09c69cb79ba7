package log

import (
	"errors"

	"gregor/log/vfs"
)

// After a crash, Open reads a log from its last index entry or its last producer snapshot on, whichever is older. These
// hints are therefore written from time to time. In a directory of package logdir, that bounds all logs together.

// HintsLag returns how many bytes a start after a crash would be spared by SaveHints. It is 0 while a snapshot of
// very many producers would outweigh them.
func (l *Log) HintsLag() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytesSinceHints()
}

func (l *Log) bytesSinceHints() int64 {
	if l.snapshots.since < int64(l.producers.Len())*bytesPerSnapshotProducer {
		return 0
	}
	return l.snapshots.since
}

// SaveHints writes the indexes of the active segment and a producer snapshot, and waits for the disk while appends go
// on. Hints are validated when they are read, so a failure is only logged.
func (l *Log) SaveHints() {
	names, err := l.writeActiveHints()
	if err == nil {
		err = l.writeBackFiles(names)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.writable() != nil:
	case err != nil:
		l.logger.Warn("indexes or producer snapshot cannot be written, a start after a crash reads more",
			"dir", l.Dir(), "error", err)
		l.snapshots.at = l.producerTime(l.now().UnixMilli()) // idle times are not worth a warning at every tick
	case names != nil:
		// The previous snapshot has stayed until now. If a power cut took both, Open would read the whole segment.
		l.pruneSnapshots()
	}
}

// writeActiveHints returns the names of the files that it may have written.
func (l *Log) writeActiveHints() (names []string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, end := l.list.Load().active(), l.EndOffset()
	if l.writable() != nil || end == s.base {
		return nil, nil
	}
	names = []string{s.name(indexExt), s.name(timeExt), fileName(end, batchesExt), fileName(end, snapshotExt)}
	return names, errors.Join(s.offsets.seal(), s.times.seal(), l.refreshSnapshot())
}

// writeBackFiles sends small files to the disk. That takes one operation each, where a sync would take several. Their
// names and sizes become durable with the next commit of the file system's journal.
func (l *Log) writeBackFiles(names []string) (err error) {
	var files []vfs.File
	for _, name := range names {
		if file, err := l.openRead(name); err == nil { // otherwise the kernel writes it later, if it exists
			startWriteback(file, 0, 0)
			files = append(files, file)
		}
	}
	for _, file := range files {
		err = errors.Join(err, awaitWriteback(file, 0, 0), file.Close())
	}
	return err
}
