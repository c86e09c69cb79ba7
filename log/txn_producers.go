package log

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/logapi/mirrorlog"
	"gregor/log/batch"
	"gregor/log/producer"
)

// snapshotEvery is after how many bytes of new batches Tick writes a producer snapshot: recovery reads no more headers than
// those above the newest one.
const snapshotEvery = 16 << 20

// bytesPerSnapshotProducer spaces the snapshots of very many producers further apart, so that they do not outweigh
// the records.
const bytesPerSnapshotProducer = 256

// The idle times in the newest snapshot may fall behind by these fractions of the expiry. Producers live that much
// longer after a crash and after a clean stop.
const (
	staleAtTick  = 8
	staleAtClose = 100
)

// maxSnapshotFile bounds what is read of a snapshot, in bytes: millions of producers.
const maxSnapshotFile = 256 << 20

// ProducerInfo is what DescribeProducers tells of one producer.
type ProducerInfo struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32 // -1: none
	LastTimestamp    int64 // milliseconds
	CoordinatorEpoch int32 // -1: none
	TxnFirstOffset   int64 // -1: no open transaction
}

func producerInfo(e producer.Entry) ProducerInfo {
	return ProducerInfo{ProducerID: e.ProducerID, Epoch: e.Epoch, LastSequence: e.LastSequence,
		LastTimestamp: e.Timestamp, CoordinatorEpoch: e.CoordinatorEpoch, TxnFirstOffset: e.TxnFirstOffset}
}

// Producers lists the producers whose state the log keeps, by id. Appends wait while they are copied, so prefer
// Producer, OpenTransactions and ProducerCount.
func (l *Log) Producers() []ProducerInfo {
	l.mu.Lock()
	state := l.localProducers()
	list := make([]ProducerInfo, 0, state.Len())
	for e := range state.All {
		if e.ProducerID != mirrorlog.ResetProducerID {
			list = append(list, producerInfo(e))
		}
	}
	l.mu.Unlock()
	slices.SortFunc(list, byProducerID)
	return list
}

func byProducerID(a, b ProducerInfo) int { return cmp.Compare(a.ProducerID, b.ProducerID) }

// Producer returns one of Producers.
func (l *Log) Producer(id int64) (ProducerInfo, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.localProducers().Entry(id)
	return producerInfo(e), ok && id != mirrorlog.ResetProducerID
}

// OpenTransactions lists those of Producers that have an open transaction.
func (l *Log) OpenTransactions() (list []ProducerInfo) {
	l.mu.Lock()
	for e := range l.localProducers().Open {
		list = append(list, producerInfo(e))
	}
	l.mu.Unlock()
	slices.SortFunc(list, byProducerID)
	return list
}

// ProducerCount returns the number of producers in memory. It takes no lock.
func (l *Log) ProducerCount() int64 { return l.producerCount.Load() }

// ProducersExpiredBelow returns an offset below which every batch is older than producer.id.expiration.ms, for
// Follower.ExpireProducersBelow. It takes no lock.
func (l *Log) ProducersExpiredBelow() int64 { return l.expiredBelow.Load() }

// publishProducers follows each change of the producer state. Log.mu must be held.
func (l *Log) publishProducers() {
	if n := int64(l.producers.Len()); n != l.producerCount.Load() {
		l.producerCount.Store(n)
	}
	if below := l.producers.ExpiredBelow(); below != l.expiredBelow.Load() {
		l.expiredBelow.Store(below)
	}
}

// HasOpenTxn says if a producer has an open transaction under an epoch.
func (l *Log) HasOpenTxn(id int64, epoch int16) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.HasOpenTxn(id, epoch)
}

// trackProducer notes a batch of a producer that is in the log. Log.mu must be held.
func (l *Log) trackProducer(h *batch.Header, now int64) {
	l.producers.Append(producerBatch(h), h.BaseOffset, l.producerTime(now))
	l.publishProducers()
	if h.Transactional() {
		l.publishFirstOpen()
	}
}

func (l *Log) publishFirstOpen() {
	first, ok := l.producers.FirstOpenOffset()
	if !ok {
		first = math.MaxInt64
	}
	l.firstOpen.Store(first)
}

// advanceLastStable lets go of transactions whose marker the high watermark passed.
func (l *Log) advanceLastStable() {
	if l.firstOpen.Load() == math.MaxInt64 {
		return
	}
	l.mu.Lock()
	l.producers.SetHighWatermark(l.HighWatermark())
	l.publishFirstOpen()
	l.mu.Unlock()
}

// idleSince returns the latest time at which the snapshot at offset can have been written, so that the time since then
// counts as idle. Timestamps alone do not tell, as clients choose them; they only guard against a file time that is too
// old. In a cluster neither is trusted: the clock may have been wrong when they were written, or be wrong now.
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

// snapshotList are the snapshot files that exist. Guarded by Log.mu.
type snapshotList struct {
	offsets []int64 // ascending
	since   int64   // bytes appended after the newest
	// producers is their number in the newest, and at is the producerTime when that was written or loaded.
	producers int
	at        int64
}

func (s *snapshotList) newest() (int64, bool) {
	if len(s.offsets) == 0 {
		return 0, false
	}
	return s.offsets[len(s.offsets)-1], true
}

// writeSnapshot writes the producer state at offset, unless it is there. Log.mu must be held.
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

// snapshotIsStale reports whether a start would renew producers by more than a fraction of the expiry. Log.mu must be
// held.
func (l *Log) snapshotIsStale(fraction int64) bool {
	age := l.producerTime(l.now().UnixMilli()) - l.snapshots.at
	return l.snapshots.producers+l.producers.Len() > 0 && age > l.cfg.Load().ProducerExpiryMs/fraction
}

// refreshSnapshot writes the snapshot at the log end, even if it is there. That must not be the base of a segment,
// whose snapshot may be the only trace of deleted batches and so must not be torn. Log.mu must be held.
func (l *Log) refreshSnapshot() error {
	end := l.EndOffset()
	if newest, ok := l.snapshots.newest(); ok && newest == end {
		// The old one goes first, so that the list matches the files even if the write fails.
		l.snapshots.offsets = l.snapshots.offsets[:len(l.snapshots.offsets)-1]
		l.removeSnapshot(end, nil)
	}
	if err := l.writeSnapshot(end); err != nil {
		return err
	}
	l.pruneSnapshots()
	return nil
}

// keepIdleTimes lets the next start go on with the expiry of producers where this run ends. Log.mu must be held.
func (l *Log) keepIdleTimes() error {
	if !l.snapshotIsStale(staleAtClose) && l.producers.Len() >= l.snapshots.producers {
		return nil
	}
	end := l.EndOffset()
	if end > l.list.Load().active().base {
		return l.refreshSnapshot()
	}
	return l.writeState(l.localProducers(), l.idleTimes(), end)
}

// pruneSnapshots removes the snapshots that are neither the newest nor at a segment's base, as Kafka keeps them, and those above
// the log end. Log.mu must be held.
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

// removeSnapshot deletes a snapshot, for a reason worth telling if there is one. It is a hint: one that stays does no harm.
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

// Tick does what is due by time: a sync by FlushMs, forgetting idle producers, a snapshot of the producer state after many new
// bytes or a long time.
func (l *Log) Tick() error {
	now := l.now()
	l.mu.Lock()
	err := l.writable()
	due := false
	if err == nil {
		due = l.flushDue(now)
		l.producers.Expire(l.producerTime(now.UnixMilli()))
		l.publishProducers()
		l.snapshotIfDue()
		l.list.Load().active().correctFileTime()
		l.wasBehind.Store(l.machineBehind())
	}
	l.mu.Unlock()
	if due {
		l.markDirty()
	}
	return err
}

// snapshotIfDue writes a snapshot between segment bases, with Log.mu held. It is a hint, so a failure is only told.
func (l *Log) snapshotIfDue() {
	grown := l.snapshots.since >= max(snapshotEvery, int64(l.producers.Len())*bytesPerSnapshotProducer)
	if !grown && !l.snapshotIsStale(staleAtTick) || l.EndOffset() == l.list.Load().active().base {
		return
	}
	if err := l.refreshSnapshot(); err != nil {
		l.logger.Warn("producer snapshot cannot be written", "dir", l.Dir(), "error", err)
		l.snapshots.at = l.producerTime(l.now().UnixMilli()) // idle times are not worth a warning at every tick
	}
}

// flushDue says that unsynced bytes were seen by a Tick flush.ms ago. Log.mu must be held.
func (l *Log) flushDue(now time.Time) bool {
	f := &l.flush
	f.Lock()
	defer f.Unlock()
	synced := l.synced.Load()
	if l.end.offset.Load() == synced || f.seenSynced != synced || f.seenAt.IsZero() {
		f.seenSynced, f.seenAt = synced, now
		if l.end.offset.Load() == synced {
			f.seenAt = time.Time{}
		}
		return false
	}
	return now.Sub(f.seenAt).Milliseconds() >= l.cfg.Load().FlushMs
}
