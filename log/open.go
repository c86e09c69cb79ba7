package log

import (
	"fmt"

	"gregor/log/internal/commitlog"
)

// Open opens the log in o.Dir, or makes it, and recovers it as far as needed: after a clean stop the newest segment is looked at,
// after a crash everything above the recovery point is checked and what is not whole is cut off. Damage below the recovery
// point is a *CorruptError and nothing is changed, but a Loss in a log that has Options.Contents and no replicas.
//
// When the log was not closed cleanly, the high watermark starts at the recovery point and moves on with the first sync.
func Open(o Options) (*Log, error) {
	l := newLog(o)
	l.fs = l.handles.Reclaiming(l.fs)
	r := &recovery{Log: l, recoveryPoint: max(o.RecoveryPoint, 0), visible: max(o.RecoveryPoint, o.LogStart, 0), cleanStop: o.Clean,
		headersOnly: o.Clean || o.FastBoot, fastBoot: o.FastBoot, keepGaps: o.KeepGaps, link: o.Link,
		replicated: o.Replicated, committed: o.HighWatermark, contents: o.Contents, checkStart: o.CheckStart}
	shared := commitLogOf(o.Committer)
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
		err = r.holdUndecided()
	}
	if err == nil {
		err = r.keepBelowStart()
	}
	if err == nil && !r.replicated {
		err = l.SkipLostEnd()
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
	l.recovered.Store(true)
	l.keepFileLimit()
	return l, nil
}

// recovery is the state of an Open.
type recovery struct {
	*Log
	inv           *inventory
	recoveryPoint int64 // recovery point
	visible       int64 // what consumers may have seen for sure: a log start that was moved is below the high watermark
	cleanStop     bool  // everything is durable
	headersOnly   bool  // look at headers only
	fastBoot      bool  // and do not even compare with what should be there

	keepGaps bool               // Options.KeepGaps
	link     func(string) error // Options.Link

	replicated bool  // Options.Replicated
	committed  int64 // Options.HighWatermark
	checkStart bool  // Options.CheckStart

	list         segments
	end          int64     // log end offset so far
	high         mark      // the first point between batches at visible or above, or the end if there is none
	cut          bool      // something was cut off or removed
	storedEpochs epochList // the checkpoint; nil: none
	foundEpochs  epochList // with the epochs of the batches that were read

	contents    string          // Options.Contents
	sizes       map[int64]int64 // see fileSize
	lastFileEnd mark            // see reach

	replayed []*segment // whose transaction index comes from the replay

	redo   *commitlog.Replay // what the commit log has above the recovery point
	redone int               // how many of its entries are in the segments
	tailEvidence
}

func (r *recovery) run(logStart int64) error {
	var err error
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
	if err := r.recreateSegments(); err != nil {
		return err
	}
	logStart = r.confirmedTieredStart(logStart)
	if err := r.loadAll(logStart); err != nil {
		return err
	}
	if err := r.checkEnd(); err != nil {
		return err
	}
	if r.end < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.list.active().path(logExt), Pos: r.list.active().size.Load(),
			Err: fmt.Errorf("the log ends at offset %d, but everything up to %d was durable; %s", r.end, r.recoveryPoint, missingAdvice)}
	}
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

// publish makes the segments the log's.
func (r *recovery) publish(start int64) {
	s := r.list.active()
	list := r.list // a pointer into r would keep it and its inventory for the life of the log
	r.Log.list.Store(&list)
	end := mark{offset: r.end, segment: s.base, pos: s.size.Load()}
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
func (r *recovery) publishWatermarks(end mark) {
	durable, start := r.high, r.localStart()
	switch {
	case r.cleanStop || r.cfg.Load().FlushMessages > 1:
		durable = end
	case r.replicated && r.fastBoot:
		durable = r.list.unplaced(max(r.synced.Load(), start)) // a fast boot has not read the batches there
	}
	high := durable
	if r.replicated {
		r.flush.limit = max(min(r.committed, end.offset), start)
		r.limited.Store(true)
		if r.flush.limit < durable.offset {
			high = r.list.unplaced(r.flush.limit)
		}
	}
	r.setDurable(durable)
	r.Log.high.store(high)
}
