package log

import (
	"errors"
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

// loadAll fills list and end.
func (r *recovery) loadAll(logStart int64) error {
	if len(r.inv.bases) == 0 {
		return r.startEmpty(logStart)
	}
	if r.fastBoot && !r.cleanStop && r.endsInPadding() {
		// A write that was torn within padding has left its header and the file's size intact, so checksums must be
		// verified. A wrong one below the recovery point is then damage, and no reason to cut the log.
		r.headersOnly, r.fastBoot = false, false
	}
	err := r.readSegments()
	if errors.Is(err, errNotClean) {
		r.logger.Warn("log is not as a clean stop leaves it, checking it as after a crash", "dir", r.Dir(), "reason", err)
		for _, s := range r.list {
			s.retire()
		}
		r.list, r.high, r.cleanStop, r.headersOnly, r.foundEpochs = nil, mark{}, false, false, r.storedEpochs
		err = r.readSegments()
	}
	if r.lostUpTo(r.recoveryPoint) && r.salvagesCheckpointed() {
		r.recoveryPoint = min(r.recoveryPoint, r.end)
	}
	// A power cut during an earlier restartAtLogStart may have left any of the segments.
	complete := r.end >= r.recoveryPoint || logStart >= r.recoveryPoint && r.contents != ""
	if err == nil && r.end < logStart && complete && !(r.replicated && r.doubtsStart()) {
		err = r.restartAtLogStart(logStart)
	}
	return err
}

const missingAdvice = "restore the missing data, or accept the loss with gregor repair or, " +
	"on a stopped broker, gregor data log salvage"

// errNotClean is damage after a stop that claims to have been clean.
var errNotClean = errors.New("unexpected end of the log")

// readSegments fills list: segments below the recovery point as they are, the others read.
func (r *recovery) readSegments() error {
	for _, base := range r.inv.bases {
		r.list = append(r.list, newSegment(r.Log, base))
	}
	first := len(r.list) - 1
	if !r.headersOnly {
		// Of the segment that begins at the recovery point nothing was durable, but all of the one before was.
		first = max(r.list.find(r.recoveryPoint), 0)
	}
	for i, s := range r.list[:first] {
		if err := r.loadSealed(s); err != nil {
			return err
		}
		if !r.cleanStop && r.list[i+1].base > r.recoveryPoint {
			r.needSync(&fileSync{r.Log, s.name(logExt)})
		}
	}
	for i := first; i < len(r.list); i++ {
		damage, err := r.recoverSegment(i)
		if err != nil {
			return err
		}
		if ok, err := r.checkSegmentEnd(i, damage); !ok || err != nil {
			return err
		}
	}
	return nil
}

// loadSealed takes a segment below the recovery point as it is. Its indexes are looked at when they are needed, unless the last
// stop was unclean.
func (r *recovery) loadSealed(s *segment) error {
	size, err := r.fileSize(s.base)
	if err != nil {
		return err
	}
	s.size.Store(size)
	s.inherited = size
	if r.headersOnly && (r.fastBoot || r.inv.hasIndexes(s.base)) {
		return nil
	}
	err = s.ensure()
	damage, damaged := errors.AsType[*CorruptError](err)
	if !damaged {
		return err
	}
	if !r.replicated {
		return nil // no other replica can serve the rest of the log, and Scrub names the damage
	}
	return &CorruptError{File: damage.File, Pos: damage.Pos,
		Err: fmt.Errorf("%w; unless another replica has the records, %s", damage.Err, missingAdvice)}
}

// startEmpty makes the first segment of a new log.
func (r *recovery) startEmpty(base int64) error {
	if base < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.Dir(),
			Err: fmt.Errorf("there is no segment, but everything up to offset %d was durable; %s", r.recoveryPoint, missingAdvice)}
	}
	if err := r.removeTierMark(); err != nil {
		return err
	}
	s, err := r.createSegment(base)
	if err != nil {
		return err
	}
	r.flush.parent = r.inv.made
	r.list, r.end, r.high = segments{s}, base, mark{offset: base, segment: base}
	return nil
}

// restartAtLogStart goes on at the log start when all segments lie below it: nothing in them may be read.
func (r *recovery) restartAtLogStart(logStart int64) error {
	r.logger.Warn("all segments lie below the log start offset and are removed", "dir", r.Dir(), "end", r.end, "start", logStart)
	if r.contents == "" { // no checksum covers the log start, so the records are kept
		for _, s := range r.list {
			if err := r.keepSegment(s); err != nil {
				return err
			}
		}
	}
	if err := r.removeSynced(r.list); err != nil {
		return err
	}
	r.foundEpochs, r.flush.pending = nil, nil // the sync of a removed segment would fail
	return r.startEmpty(logStart)
}

// noteHighWatermark remembers the end of s so far, until that is past what consumers may have seen.
func (r *recovery) noteHighWatermark(s *segment) {
	if r.high.offset < r.visible || r.high == (mark{}) {
		r.high = mark{offset: r.end, segment: s.base, pos: s.size.Load()}
	}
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
