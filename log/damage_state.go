package log

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"gregor/log/batch"
)

// damageState is what a log knows about its missing or damaged records. The locks are those of Log.
type damageState struct {
	// rebuild is the copy that is to replace the log, or nil. Stored under files.
	rebuild      atomic.Pointer[Rebuild]
	needsRebuild atomic.Bool
	// losses is the content of LossFile. Stored under files.
	losses atomic.Pointer[[]Loss]
	// undecided is the first offset of a transaction whose marker may be lost, math.MaxInt64 if none.
	undecided atomic.Int64
	// changing selects the segments that Contents omits while they are replaced, or is nil. Stored under files.
	changing atomic.Pointer[baseRange]
	// spans caches the part of Contents that describes the sealed segments of a long log, or is nil.
	spans atomic.Pointer[encodedSpans]
	// unproven is read through doubtedStart. Stored under mu, or cleared by a compare and swap.
	unproven   atomic.Pointer[unprovenStart]
	suspicion  suspicion
	fileChecks fileChecks // guarded by mu
}

// suspicion is apparent damage that a reader has met. Readers take no lock, so a truncation may be the real cause.
type suspicion struct {
	segment atomic.Pointer[segment]
	report  atomic.Pointer[func()]
}

// OnDamage sets the function that is called whenever a read, Verify or compaction meets what looks like damage. It may
// be called with locks held, so it must neither wait nor use the log. A Scrub of the Suspect tells whether
// the damage is real.
func (l *Log) OnDamage(report func()) {
	l.damage.suspicion.report.Store(&report)
	if l.damage.suspicion.segment.Load() != nil {
		report()
	}
}

// corrupt reports damage at pos to OnDamage's function and returns it as an error. After a failed sync, invalid bytes
// need not be damage, and the error is ErrOffline.
func (s *segment) corrupt(pos int64, err error) error {
	if s.log.syncFailed.Load() {
		return s.log.Err() // the next Open restores the lost pages, or finds the damage
	}
	damage := &CorruptError{File: s.path(logExt), Pos: pos, Err: err, BeyondRepair: s.beyondRepair.Load()}
	s.distrust()
	s.log.damage.suspicion.segment.Store(s)
	if report := s.log.damage.suspicion.report.Load(); report != nil {
		(*report)()
	}
	return damage
}

// SetBeyondRepair says whether it is known that the damage of the segment has no intact copy. Failed reads pass that
// on, so that their callers know whether waiting can help.
func (id SegmentID) SetBeyondRepair(known bool) { id.segment.beyondRepair.Store(known) }

// MayBeRepaired reports whether err is damage of which an intact copy may exist.
func MayBeRepaired(err error) bool {
	damage, ok := errors.AsType[*CorruptError](err)
	return ok && !damage.BeyondRepair
}

// Verify checks the checksums, offsets and leader epochs of the batches that Fetch returns for offset and maxBytes, as
// a follower would. It checks at least one batch. Damage is a *CorruptError; the other errors are those of Fetch.
func (l *Log) Verify(offset int64, maxBytes int) error {
	slice, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: math.MaxInt, Limit: ToLogEnd, MinOne: true})
	defer slice.Release()
	if err != nil || slice.Size == 0 {
		return err
	}
	buf := l.handles.chunks.get()
	defer l.handles.chunks.put(buf)
	scan := scanner{file: slice.File, pos: slice.Pos, end: slice.Pos + int64(slice.Size), buf: buf.b, verify: true}
	for next := slice.seg.base; scan.pos-slice.Pos < int64(min(max(maxBytes, 1), slice.Size)); {
		if err := scan.next(); err != nil {
			return slice.seg.damaged(&scan, err)
		}
		e := &scan.entry
		if epoch, known := l.LatestEpoch(); e.BaseOffset < next || e.LastOffset >= l.EndOffset() ||
			known && e.LeaderEpoch > epoch {
			return slice.seg.corrupt(scan.at, fmt.Errorf("%w: offset %d under leader epoch %d cannot be here",
				batch.ErrCorrupt, e.BaseOffset, e.LeaderEpoch))
		}
		next = e.LastOffset + 1
	}
	return nil
}

// Suspect returns the segment in which a reader has last met what looks like damage, if it is still part of the log.
func (l *Log) Suspect() (SegmentID, bool) {
	s := l.damage.suspicion.segment.Load()
	return SegmentID{s}, s != nil && slices.Contains(*l.list.Load(), s)
}
