package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/syserr"
	"gregor/log/batch"
	"gregor/log/internal/commitlog"
)

// Open opens the log in o.Dir, or makes it, and recovers it as far as needed: after a clean stop the newest segment is looked at,
// after a crash everything above the recovery point is checked and what is not whole is cut off. Damage below the recovery
// point is a *CorruptError and nothing is changed.
//
// When the log was not closed cleanly, the high watermark starts at the recovery point and moves on with the first sync.
func Open(o Options) (*Log, error) {
	l := newLog(o)
	l.fs = l.handles.Reclaiming(l.fs)
	r := &recovery{Log: l, point: max(o.RecoveryPoint, 0), visible: max(o.RecoveryPoint, o.LogStart, 0), clean: o.Clean,
		trust: o.Clean || o.FastBoot, fast: o.FastBoot, keepGaps: o.KeepGaps, link: o.Link,
		replicated: o.Replicated, committed: o.HighWatermark}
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
	l.changed = l.changed || !r.clean
	if err := r.proveUnsynced(); err != nil {
		l.Abandon()
		return nil, fmt.Errorf("opening log %s: %w", o.Dir, err)
	}
	l.flush.Lock()
	l.flush.gaps.inDoubt = len(r.inv.bases) > 0
	l.flush.Unlock()
	r.joinCommitLog(shared)
	unsynced := l.unsynced()
	if !r.clean {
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
	inv     *inventory
	point   int64 // recovery point
	visible int64 // what consumers may have seen for sure: a log start that was moved is below the high watermark
	clean   bool  // everything is durable
	trust   bool  // look at headers only
	fast    bool  // and do not even compare with what should be there

	keepGaps bool               // Options.KeepGaps
	link     func(string) error // Options.Link

	replicated bool  // Options.Replicated
	committed  int64 // Options.HighWatermark

	list   segments
	end    int64     // log end offset so far
	high   mark      // the first point between batches at visible or above, or the end if there is none
	cut    bool      // something was cut off or removed
	stored epochList // the checkpoint; nil: none
	epoch  epochList // with the epochs of the batches that were read

	replayed []*segment // whose transaction index comes from the replay

	redo   *commitlog.Replay // what the commit log has above the recovery point
	redone int               // how many of its entries are in the segments
}

func (r *recovery) run(logStart int64) error {
	var err error
	if r.inv, err = r.takeInventory(); err != nil {
		return err
	}
	if err := r.inv.visitLinks(r.link); err != nil {
		return err
	}
	if r.stored, err = r.readEpochs(r.inv); err != nil {
		return err
	}
	r.epoch = r.stored
	if err := r.loadAll(logStart); err != nil {
		return err
	}
	if r.end < r.point && !r.fast {
		return &CorruptError{File: r.list.active().path(logExt), Pos: r.list.active().size.Load(),
			Err: fmt.Errorf("the log ends at offset %d, but everything up to %d was durable; %s", r.end, r.point, missingAdvice)}
	}
	if err := r.markKafkasTier(logStart); err != nil {
		return err
	}
	r.publish(max(logStart, r.lowestStart()))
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
	if r.fast && !r.clean && r.endsInPadding() {
		// A write that was torn within padding has left its header and the file's size intact, so checksums must be
		// verified. A wrong one below the recovery point is then damage, and no reason to cut the log.
		r.trust, r.fast = false, false
	}
	err := r.loadSegments()
	if errors.Is(err, errNotClean) {
		r.logger.Warn("log is not as a clean stop leaves it, checking it as after a crash", "dir", r.Dir(), "reason", err)
		for _, s := range r.list {
			s.retire()
		}
		r.list, r.high, r.clean, r.trust, r.epoch = nil, mark{}, false, false, r.stored
		err = r.loadSegments()
	}
	if err == nil && r.end < logStart && r.end >= r.point {
		err = r.startOver(logStart)
	}
	return err
}

const missingAdvice = "restore the missing data, or accept the loss: stop the broker and delete " +
	"recovery-point-offset-checkpoint in the log directory"

// errNotClean is damage after a stop that claims to have been clean.
var errNotClean = errors.New("unexpected end of the log")

// loadSegments fills list: segments below the recovery point as they are, the others read.
func (r *recovery) loadSegments() error {
	for _, base := range r.inv.bases {
		r.list = append(r.list, newSegment(r.Log, base))
	}
	first := len(r.list) - 1
	if !r.trust {
		// Of the segment that begins at the recovery point nothing was durable, but all of the one before was.
		first = max(r.list.find(r.point), 0)
	}
	for i, s := range r.list[:first] {
		if err := r.loadSealed(s); err != nil {
			return err
		}
		if !r.clean && r.list[i+1].base > r.point {
			r.needSync(&fileSync{r.Log, s.name(logExt)})
		}
	}
	for i := first; i < len(r.list); i++ {
		damage, err := r.loadNewest(i)
		if err != nil {
			return err
		}
		if ok, err := r.joins(i, damage); !ok || err != nil {
			return err
		}
	}
	return nil
}

// loadSealed takes a segment below the recovery point as it is. Its indexes are looked at when they are needed, unless the last
// stop was unclean.
func (r *recovery) loadSealed(s *segment) error {
	info, err := r.fs.Stat(s.path(logExt))
	if err != nil {
		return err
	}
	s.size.Store(info.Size())
	if r.trust && (r.fast || r.inv.hasIndexes(s.base)) {
		return nil
	}
	return s.ensure()
}

// loadNewest reads segment i and makes it the active one, sealing the one that was. damage is why it ended before its file did.
func (r *recovery) loadNewest(i int) (damage, err error) {
	s := r.list[i]
	if i > 0 && r.list[i-1].writer.pinned {
		if err := r.sealRecovered(r.list[i-1]); err != nil {
			return nil, err
		}
	}
	f, err := r.fs.Open(s.path(logExt))
	if err != nil {
		return nil, err
	}
	s.pin(f)
	if !r.clean {
		s.recovered = r.now().UnixMilli()
	}
	if damage, err = r.load(s); err == nil && len(r.redo.Entries) > 0 {
		var extended bool
		if extended, err = r.replayCommitLog(s); extended {
			damage, err = r.loadFrom(s, place{pos: s.size.Load(), offset: r.end})
		}
	}
	if err == nil && r.trust && !r.fast {
		switch {
		case damage != nil:
			err = fmt.Errorf("%w: %s at byte %d: %w", errNotClean, s.path(logExt), s.size.Load(), damage)
		case r.point > 0 && r.end != r.point:
			err = fmt.Errorf("%w: it is offset %d, the recovery point is %d", errNotClean, r.end, r.point)
		}
	}
	return damage, err
}

// joins looks at how segment i ends. False: the log ends there, and what came after was cut off and removed.
func (r *recovery) joins(i int, damage error) (bool, error) {
	s := r.list[i]
	if damage != nil && r.end < r.point && !r.fast {
		return false, &CorruptError{File: s.path(logExt), Pos: s.size.Load(), Err: damage}
	}
	if i < len(r.list)-1 {
		next := r.list[i+1]
		if r.end > next.base {
			return false, &CorruptError{File: next.path(logExt), Err: fmt.Errorf("it starts at offset %d, the segment before ends at %d", next.base, r.end)}
		}
		if damage == nil && (r.end == next.base || r.acceptsGap(next.base)) {
			return true, nil
		}
		// What is missing here was not durable, so nothing that was written after it was: syncs go in order.
		if err := r.removeAbove(i); err != nil {
			return false, err
		}
	}
	if damage != nil {
		return false, r.cutTail(s, damage)
	}
	return false, nil
}

// acceptsGap reports whether the log continues with a segment at base, although the previous one ends below it.
func (r *recovery) acceptsGap(base int64) bool {
	compacted := r.cfg.Load().Compacted
	if !r.replicated {
		return r.keepGaps || compacted || base-r.end >= wideGap
	}
	// If a power cut left the gap, the leader has records in it, which this replica would never fetch. What is known to
	// have been durable cannot have such a gap.
	durable := base <= r.committed && r.cfg.Load().FlushMessages == 1
	return r.keepGaps || compacted && durable || base-r.end >= wideGap
}

// sealRecovered seals a segment that turned out not to be the last. It is as unsynced as after a roll.
func (r *recovery) sealRecovered(s *segment) error {
	if err := s.seal(); syserr.NoSpace(err) {
		r.logger.Warn("indexes cannot be written and stay in memory", "file", s.path(logExt), "error", err)
	} else if err != nil {
		return err
	}
	s.appendable.Store(false)
	s.unpin()
	for _, ext := range append(s.indexes(), logExt) {
		r.needSync(&fileSync{r.Log, s.name(ext)})
	}
	return nil
}

// removeAbove removes the segments after i.
func (r *recovery) removeAbove(i int) error {
	gone := slices.Clone(r.list[i+1:])
	if gone[0].base < r.point && !r.fast {
		return &CorruptError{File: r.list[i].path(logExt), Pos: r.list[i].size.Load(),
			Err: fmt.Errorf("it ends at offset %d and the next segment starts at %d, but everything up to %d was durable", r.end, gone[0].base, r.point)}
	}
	r.list = r.list[:i+1]
	r.cut = true
	for _, s := range slices.Backward(gone) {
		if err := r.setAside(s); err != nil {
			return err
		}
	}
	return removeAll(gone)
}

// setAside keeps the records of a segment after the cut under another name. After a power cut they were never synced,
// but a segment that was deleted or truncated by hand leaves the same gap.
func (r *recovery) setAside(s *segment) error {
	info, err := r.fs.Stat(s.path(logExt))
	if err != nil || info.Size() == 0 {
		return err
	}
	kept := fmt.Sprintf("%s.%d.cut", s.path(logExt), r.now().UnixMilli())
	r.logger.Warn("removing a segment from the log: records before it are missing, after a power cut or because "+
		"a segment was deleted or truncated; delete the renamed file if you do not need it",
		"file", s.path(logExt), "renamed", kept, "bytes", info.Size(), "offset", r.end)
	return r.fs.Rename(s.path(logExt), kept)
}

// load reads s from where its indexes are known to be good. damage is why it ended before the end of the file; err is a failure
// to read, which proves nothing.
func (r *recovery) load(s *segment) (damage, err error) {
	size, err := s.data.file.Size()
	if err != nil {
		return nil, err
	}
	from, err := r.resume(s, size)
	if err != nil {
		return nil, err
	}
	return r.loadFrom(s, from)
}

func (r *recovery) loadFrom(s *segment, from place) (damage, err error) {
	size, err := s.data.file.Size()
	if err != nil {
		return nil, err
	}
	chunks := &r.handles.chunks
	buf := chunks.get()
	defer chunks.put(buf)
	scan := scanner{file: s.data.file, pos: from.pos, end: size, buf: buf.b, verify: !r.trust}
	s.size.Store(from.pos)
	r.end = max(from.offset, s.base)
	for err = scan.next(); err == nil; err = scan.next() {
		if damage := r.take(s, &scan); damage != nil {
			return damage, nil
		}
	}
	r.note(s)
	switch {
	case err == io.EOF:
		return nil, nil
	case isDamage(err):
		return err, nil
	}
	return nil, fmt.Errorf("reading %s: %w", s.path(logExt), err)
}

// take adds the scanner's entry to s, or says why it cannot be there.
func (r *recovery) take(s *segment, scan *scanner) error {
	e := &scan.entry
	follows := e.LastOffset >= r.end && (e.Magic < 2 || e.BaseOffset >= r.end) && s.fits(e.LastOffset)
	// Offsets are outside the checksum. A batch began at the recovery point: one that comes after a gap around it has a wrong one.
	if e.BaseOffset > r.point && r.end < r.point && (e.Magic >= 2 || e.Codec == batch.None) && !r.pointMayBeInGap() {
		follows = false
	}
	if !follows {
		return fmt.Errorf("offsets %d to %d do not follow %d", e.BaseOffset, e.LastOffset, r.end)
	}
	r.note(s)
	s.account(scan.at, e)
	s.size.Store(scan.pos)
	r.end = e.LastOffset + 1
	if r.replicated && e.LastOffset >= r.point {
		r.epoch = r.epoch.follow(e) // the checkpoint may be from before a truncation
	} else {
		r.epoch, _ = r.epoch.assign(e.LeaderEpoch, e.BaseOffset)
	}
	return nil
}
