package log

import (
	"fmt"

	"gregor/internal/invariants"
	"gregor/log/diskturn"
	"gregor/log/internal/commitlog"
)

// Open opens or creates the log in o.Dir, and recovers it. After a clean stop it reads only the end of the newest
// segment. After a crash it verifies every batch above the recovery point, and truncates the log at the first
// incomplete one. The high watermark then starts at the recovery point, and advances with the first sync.
//
// Damage below the recovery point is a *CorruptError, and nothing is changed. In a log that has Options.Contents and no
// replicas, it becomes a Loss instead.
func Open(o Options) (*Log, error) {
	l := newLog(o)
	l.fs = l.handles.Reclaiming(l.fs)
	r := &recovery{
		Log: l, recoveryPoint: max(o.RecoveryPoint, 0), visible: max(o.RecoveryPoint, o.LogStart, 0),
		cleanStop: o.Clean, headersOnly: o.Clean || o.FastBoot, fastBoot: o.FastBoot, keepGaps: o.KeepGaps,
		link: o.Link, replicated: o.Replicated, committed: o.HighWatermark, contents: o.Contents,
		checkStart: o.CheckStart,
	}
	shared := o.Committer.CommitLog
	err := r.readCommitLog(shared)
	defer r.redo.Close()
	if err == nil {
		err = r.run(max(o.LogStart, 0))
	}
	if err != nil {
		for _, s := range r.list {
			s.retire()
		}
		return nil, fmt.Errorf("opening log %s: %w", o.Dir, err)
	}
	l.snapshots.offsets = r.inv.snapshots
	l.purges.add(l.EndOffset(), nil)
	l.changed = l.changed || !r.cleanStop
	if err = r.proveUnsynced(); err == nil {
		err = r.guardMissingRecords()
	}
	if err != nil {
		l.Abandon()
		return nil, fmt.Errorf("opening log %s: %w", o.Dir, err)
	}
	l.flush.Lock()
	l.flush.gaps.inDoubt = len(r.inv.bases) > 0
	l.flush.Unlock()
	r.joinCommitLog(shared)
	unsynced := l.unsynced()
	if !r.cleanStop {
		l.needDirSync() // a killed process may have left new entries that a power cut can still take back
	}
	if unsynced {
		l.markDirty()
	}
	if invariants.Enabled {
		l.mu.Lock()
		l.assertSettled()
		l.mu.Unlock()
	}
	l.lastWrite.Store(l.list.Load().lastWrite(o.Replicated || l.earliest != nil)) // only a cluster has earliest
	l.recovered.Store(true)
	l.keepFileLimit()
	return l, nil
}

// recovery is the state of one call of Open.
type recovery struct {
	*Log
	// These five steer the recovery. Each step of run says which of them it may change.
	recoveryPoint int64     // all records below it were durable
	cleanStop     bool      // the log was closed, so all its records are durable
	headersOnly   bool      // checksums are not verified
	fastBoot      bool      // the log is not compared with the recovery point either
	storedEpochs  epochList // the leader epoch checkpoint, or nil if it is missing or wrong

	keepGaps   bool               // Options.KeepGaps
	link       func(string) error // Options.Link
	replicated bool               // Options.Replicated
	committed  int64              // Options.HighWatermark
	checkStart bool               // Options.CheckStart
	contents   string             // Options.Contents

	turns *diskturn.Disk // set only for a replay beside appends

	inv         *inventory
	sizes       map[int64]int64 // the cache of fileSize
	lastFileEnd logPosition     // the cache of cachedFileEnd

	list        segments
	end         int64       // the log end offset so far
	visible     int64       // the high watermark had reached this: the recovery point, or a higher log start
	high        logPosition // the first batch boundary at or above visible, or else the log end
	cut         bool        // a segment was truncated or removed, so the directory needs a sync
	foundEpochs epochList   // storedEpochs, and those of the batches that were read
	replayed    []*segment  // their transaction indexes are built from their batches

	redo   *commitlog.Replay // the appends in the commit log above the recovery point
	redone int               // how many of its entries are in the segments
	tailEvidence
}

// run recovers the log in three steps. Their I/O is ordered so that a crash at any point loses no record.
func (r *recovery) run(logStart int64) error {
	if err := r.compareWithEvidence(logStart); err != nil {
		return err
	}
	logStart = r.confirmedTieredStart(logStart)
	if err := r.loadSegments(logStart); err != nil {
		return err
	}
	return r.rebuildState(logStart)
}

// compareWithEvidence lists the directory, and compares its files with what LossFile, Options.Contents (the log's entry
// in the manifest) and the commit log say they held. Missing records become Losses.
//
// It sets storedEpochs. It may raise recoveryPoint to that of Options.Contents, lower it to where a known loss begins,
// and clear fastBoot. It changes neither cleanStop nor headersOnly.
func (r *recovery) compareWithEvidence(logStart int64) (err error) {
	if r.inv, err = r.takeInventory(r.contents); err != nil {
		return err
	}
	if err := r.inv.visitLinks(r.link); err != nil {
		return err
	}
	if r.storedEpochs, err = r.readEpochs(r.inv); err != nil {
		return err
	}
	if err := r.reviewLosses(); err != nil {
		return err
	}
	if err := r.checkContents(logStart); err != nil {
		return err
	}
	if err := r.allowForLostEnd(); err != nil {
		return err
	}
	r.foundEpochs = r.storedEpochs
	return r.recreateSegments()
}

// loadSegments reads the segments, replays the commit log into them, truncates a torn tail, and checks that the log
// reaches the recovery point.
//
// It may clear cleanStop, headersOnly and fastBoot, if the files need a full check after all. It may lower
// recoveryPoint to where a loss begins. It does not change storedEpochs.
func (r *recovery) loadSegments(logStart int64) error {
	if err := r.loadAll(logStart); err != nil {
		return err
	}
	if err := r.checkEnd(); err != nil {
		return err
	}
	if r.end < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.list.active().path(logExt), Pos: r.list.active().size.Load(), Err: fmt.Errorf(
			"the log ends at offset %d, but everything up to %d was durable; %s", r.end, r.recoveryPoint, missingAdvice)}
	}
	return nil
}

// rebuildState publishes the segments, and restores the log start, the high watermark, the leader epochs and the
// producer state. It changes none of the five fields that steer the recovery.
func (r *recovery) rebuildState(logStart int64) error {
	if err := r.markKafkasTier(logStart); err != nil {
		return err
	}
	if logStart > r.end && r.doubtsStart() {
		logStart = 0 // the other replicas would delete everything for it
	}
	r.publish(max(logStart, r.lowestStart()))
	r.noteUnprovenStart(logStart)
	if err := r.checkHoles(); err != nil {
		return err
	}
	if err := r.loadEpochs(); err != nil {
		return err
	}
	if err := r.loadProducers(); err != nil {
		return err
	}
	if r.cut {
		return r.fs.SyncDir(r.Dir())
	}
	return nil
}

// publish hands the segments to the log, and sets its start, end and recovery point.
func (r *recovery) publish(start int64) {
	s := r.list.active()
	r.setSegments(r.list)
	end := logPosition{offset: r.end, segment: s.base, pos: s.size.Load()}
	r.Log.end.store(end)
	r.start.Store(start)
	r.flush.syncedAt = end
	if r.cleanStop {
		r.synced.Store(r.end)
	} else {
		r.synced.Store(min(r.recoveryPoint, r.end))
	}
	r.publishWatermarks(end)
}

// publishWatermarks sets the durable end and the high watermark of a log that ends at end.
func (r *recovery) publishWatermarks(end logPosition) {
	durable, start := r.high, r.LocalStart()
	switch {
	case r.cleanStop || r.cfg.Load().FlushMessages > 1:
		durable = end
	case r.replicated && r.fastBoot:
		durable = r.list.unresolvedPosition(max(r.synced.Load(), start)) // a fast boot has not read the batches there
	}
	high, committed := durable, max(min(r.committed, end.offset), start)
	if r.replicated {
		r.flush.limit = committed
		r.limited.Store(true)
	}
	if r.cfg.Load().Mirror {
		r.flush.hold = hold{offset: committed, provisional: true}
	}
	if limit := min(r.flush.limit, r.flush.hold.offset); limit < durable.offset {
		high = r.list.unresolvedPosition(limit)
	}
	r.setDurable(durable)
	r.Log.high.store(high)
}
