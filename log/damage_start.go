package log

import "fmt"

// unprovenStart is a replica's log start that rests only on a checkpoint without a checksum, or only on the absence of
// older segments.
type unprovenStart struct {
	offset int64
	// lowest is the first offset that the files have.
	lowest int64
	// lacking is set once another replica is known to have records below lowest, and describes them.
	lacking error
}

func (r *recovery) isTiered() bool {
	return r.tierMark.Load() != nil || r.cfg.Load().Tiered
}

// doubtsStart reports whether Options.LogStart needs confirmation. A tiered log gets that from its tier mark.
func (r *recovery) doubtsStart() bool {
	return r.checkStart && r.contents == "" && r.tierMark.Load() == nil
}

// confirmedTieredStart lowers a checkpointed log start that the tier mark does not confirm, because the remote segments
// below it would be deleted. If the mark is only behind, the leader finds the start again in the remote metadata.
func (r *recovery) confirmedTieredStart(checkpointed int64) int64 {
	m := r.tierMark.Load()
	if !r.checkStart || r.contents != "" || m == nil || len(m.epochs) == 0 {
		return checkpointed
	}
	m.start = min(m.start, m.epochs[0].Start) // the mark has no checksum either, and nobody else has seen it yet
	if checkpointed <= m.epochs[0].Start || len(r.inv.bases) > 0 && checkpointed == r.inv.bases[0] {
		return checkpointed
	}
	r.logger.Warn("the checkpointed log start is above that of the tier mark, and is lowered; repeat a trim that "+
		"came just before the stop", "dir", r.Dir(), "from", checkpointed, "to", m.start)
	r.visible = max(r.recoveryPoint, m.start)
	return m.start
}

// noteUnprovenStart marks the log start as unproven, unless two of the checkpoint, the first segment and the leader
// epochs agree on it.
func (r *recovery) noteUnprovenStart(checkpointed int64) {
	start, lowest := r.StartOffset(), r.list[0].base
	if !r.doubtsStart() || checkpointed == lowest || checkpointed < lowest && r.lostUpTo(start) {
		return
	}
	if len(r.storedEpochs) > 0 {
		if r.storedEpochs[0].Start >= start {
			return
		}
		lowest = max(lowest, r.storedEpochs[0].Start)
	}
	r.damage.unproven.Store(&unprovenStart{offset: start, lowest: lowest})
}

// keepBelowStart accepts the unproven start of a log that has no replica to ask, but renames the segments below it.
func (r *recovery) keepBelowStart() error {
	if r.replicated || r.damage.unproven.Swap(nil) == nil {
		return nil
	}
	if r.StartOffset() == r.list[0].base {
		return nil
	}
	below := r.list.find(r.StartOffset())
	if below == 0 {
		r.logger.Warn("a log start that has no checksum hides records; unless they were trimmed, see "+
			"docs/reference/damage.md#what-a-start-cannot-notice",
			"dir", r.Dir(), "first", r.list[0].base, "start", r.StartOffset())
		return nil
	}
	if err := r.Flush(); err != nil {
		return err
	}
	if err := r.renameBelowStart(below); err != nil {
		return err
	}
	return r.DeleteBelowStart()
}

// doubtedStart returns the unproven log start, or nil if the start is proven or has moved since Open.
func (l *Log) doubtedStart() *unprovenStart {
	if u := l.damage.unproven.Load(); u != nil && u.offset == l.StartOffset() {
		return u
	}
	return nil
}

// epochsStart returns the offset below which leader epochs are dropped. If they were cut at an unproven start, they
// would confirm it at the next Open.
func (r *recovery) epochsStart() int64 {
	if r.replicated && r.doubtedStart() != nil {
		return 0
	}
	return r.StartOffset()
}

// StartUnproven reports whether the log start waits for CompareStart; see Options.CheckStart. The log then deletes
// nothing, and no other replica may adopt its start. lacking is set if the log lacks records that only a Rebuild can
// restore.
func (l *Log) StartUnproven() (unproven bool, lacking error) {
	if u := l.doubtedStart(); u != nil {
		return true, u.lacking
	}
	return false, nil
}

// CompareStart checks an unproven log start against a replica that has the offsets in [start, end), and lowers it if
// that one has more. It reports whether the log start is proven. It does no I/O.
func (l *Log) CompareStart(start, end int64) (proven bool) {
	if l.doubtedStart() == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch u := l.doubtedStart(); {
	case u == nil:
	case u.lacking != nil:
		return false
	case start >= u.offset:
	case start < 0 || start >= end: // an empty replica knows nothing
		return false
	case u.lowest < u.offset:
		l.start.Store(max(start, u.lowest))
		l.logger.Warn("the checkpointed log start is above that of another replica, and is lowered",
			"dir", l.Dir(), "from", u.offset, "to", l.StartOffset())
	default:
		disputed := *u
		disputed.lacking = fmt.Errorf("%w: log %s starts at offset %d, but another replica at %d",
			ErrStartDisputed, l.Dir(), u.offset, start)
		l.damage.unproven.Store(&disputed)
		return false
	}
	l.damage.unproven.Store(nil)
	return true
}

// NoteDeletedBelow says that the partition keeps no record below an offset. A log that lacks only such records lacks
// nothing, and its start is proven. Only a leader can know that, from all its followers: a leader whose own start is
// unproven repeats that of the follower. It does no I/O.
func (l *Log) NoteDeletedBelow(offset int64) {
	if u := l.doubtedStart(); u != nil && u.lacking != nil && offset >= u.offset {
		l.damage.unproven.CompareAndSwap(u, nil)
	}
}

// SettleStart accepts a log start that no other replica can confirm. If that start would delete segments, it is
// lowered. It does no I/O.
func (l *Log) SettleStart() {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.doubtedStart()
	if u == nil {
		return
	}
	if segments, _ := l.SizeBelow(u.offset); segments > 0 {
		l.start.Store(u.lowest)
	}
	l.logger.Warn("no other replica has records to confirm the log start; if it is wrong, see "+
		"docs/reference/damage.md#what-a-start-cannot-notice",
		"dir", l.Dir(), "checkpoint", u.offset, "start", l.StartOffset())
	l.damage.unproven.Store(nil)
}
