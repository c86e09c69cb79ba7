package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/invariants"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// snapshotEvery is how many appended bytes make Tick write a producer snapshot. It bounds what recovery replays.
const snapshotEvery = 16 << 20

// bytesPerSnapshotProducer spaces the snapshots of very many producers further apart, so that they do not outweigh
// the records.
const bytesPerSnapshotProducer = 256

// The idle times in the newest snapshot may lag by 1/staleAtTick of producer.id.expiration.ms after a crash, and by
// 1/staleAtClose after a clean stop. Producers then expire that much later.
const (
	staleAtTick  = 8
	staleAtClose = 100
)

// maxSnapshotFile limits a snapshot in bytes. It allows millions of producers.
const maxSnapshotFile = 256 << 20

// snapshotList tracks the log's producer snapshot files. Guarded by Log.mu.
type snapshotList struct {
	offsets []int64 // ascending
	since   int64   // bytes appended after the newest
	// producers is the number in the newest snapshot, and at is the producerTime when that was written or loaded.
	producers int
	at        int64
}

func (s *snapshotList) newest() (int64, bool) {
	if len(s.offsets) == 0 {
		return 0, false
	}
	return s.offsets[len(s.offsets)-1], true
}

// writeSnapshot writes the producer snapshot at offset, unless it exists. Log.mu must be held.
func (l *Log) writeSnapshot(offset int64) error {
	if newest, ok := l.snapshots.newest(); ok && newest == offset {
		return nil
	}
	content := l.localProducers().EncodeSnapshot(nil)
	if err := l.writeBatches(offset); err != nil {
		return err
	}
	if err := writeFile(l.fs, filepath.Join(l.Dir(), fileName(offset, snapshotExt)), content); err != nil {
		return err
	}
	l.snapshots.offsets = append(l.snapshots.offsets, offset)
	l.snapshots.since = 0
	l.snapshots.producers = l.producers.Len()
	l.snapshots.at = l.producerTime(l.now().UnixMilli())
	return nil
}

// readSnapshot returns the producer snapshot at offset, or nil if it is missing or invalid.
func (l *Log) readSnapshot(offset int64) ([]producer.Entry, error) {
	b, err := vfs.ReadFile(l.fs, filepath.Join(l.Dir(), fileName(offset, snapshotExt)), maxSnapshotFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries, err := producer.DecodeSnapshot(b)
	if err != nil {
		return nil, nil
	}
	return entries, nil
}

// snapshotDue reports whether Tick should write a snapshot inside the segment. Log.mu must be held.
func (l *Log) snapshotDue() bool {
	every := invariants.Threshold[int64]("producer-snapshot", snapshotEvery, 4<<10)
	return l.bytesSinceHints() >= every || l.snapshotIsStale(staleAtTick)
}

// snapshotIsStale reports whether a restart would delay the expiry of producers by more than 1/fraction of
// producer.id.expiration.ms. Log.mu must be held.
func (l *Log) snapshotIsStale(fraction int64) bool {
	age := l.producerTime(l.now().UnixMilli()) - l.snapshots.at
	return l.snapshots.producers+l.producers.Len() > 0 && age > l.cfg.Load().ProducerExpiryMs/fraction
}

// refreshSnapshot writes or rewrites the snapshot at the log end. That must not be a segment's base: the snapshot there
// may be the only record of deleted batches, so it must never be torn. Log.mu must be held.
func (l *Log) refreshSnapshot() error {
	end := l.EndOffset()
	if newest, ok := l.snapshots.newest(); ok && newest == end {
		// The old one is removed first, so that the list matches the files even if the write fails.
		l.snapshots.offsets = l.snapshots.offsets[:len(l.snapshots.offsets)-1]
		l.removeSnapshot(end, nil)
	}
	return l.writeSnapshot(end)
}

// keepIdleTimes stores the producers' idle times, so that their expiry continues after a restart. Log.mu must be held.
func (l *Log) keepIdleTimes() error {
	if !l.snapshotIsStale(staleAtClose) && l.producers.Len() >= l.snapshots.producers {
		return nil
	}
	end := l.EndOffset()
	if end > l.list.Load().active().base {
		defer l.pruneSnapshots()
		return l.refreshSnapshot()
	}
	return l.writeState(l.localProducers(), l.idleTimes(), end)
}

// idleSince returns the latest time at which the snapshot at offset can have been written; its producers count as idle
// since then. That is the file's time, or a later record timestamp, which clients choose and so cannot be used alone.
// In a cluster it is now, because the clock may have been wrong then, or be wrong now.
func (l *Log) idleSince(entries []producer.Entry, offset, now int64) int64 {
	if len(entries) == 0 || l.earliest != nil {
		return now
	}
	info, err := l.fs.Stat(filepath.Join(l.Dir(), fileName(offset, snapshotExt)))
	if err != nil {
		return now
	}
	latest := info.ModTime().UnixMilli()
	for i := range entries {
		latest = max(latest, entries[i].Timestamp)
	}
	return min(latest, now)
}

// pruneSnapshots keeps only the newest snapshot and those at segment bases, as Kafka does, and none above the log end.
// Log.mu must be held.
func (l *Log) pruneSnapshots() {
	list, end := *l.list.Load(), l.EndOffset()
	l.snapshots.offsets = slices.DeleteFunc(l.snapshots.offsets, func(offset int64) bool {
		newest, _ := l.snapshots.newest()
		i := list.find(offset)
		if offset <= end && (offset == newest || i >= 0 && list[i].base == offset) {
			return false
		}
		l.removeSnapshot(offset, nil)
		return true
	})
}

// removeSnapshot deletes a snapshot, and logs reason if it is not nil. A snapshot that cannot be deleted is harmless.
func (l *Log) removeSnapshot(offset int64, reason error) {
	path := filepath.Join(l.Dir(), fileName(offset, snapshotExt))
	if reason != nil {
		l.logger.Warn("producer snapshot is not usable, the batches are read instead", "file", path, "error", reason)
	}
	for _, path := range []string{path, filepath.Join(l.Dir(), fileName(offset, batchesExt))} {
		if err := l.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.logger.Warn("producer snapshot cannot be removed", "file", path, "error", err)
		}
	}
}
