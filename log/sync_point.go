package log

import (
	"gregor/log/internal/commitlog"
	"gregor/log/internal/syncpoint"
)

// advanceSyncPoint records that the segments are synced up to end. It runs while no other sync can.
func (l *Log) advanceSyncPoint(end logPosition) {
	c := l.commitLog.Load()
	if c == nil || end.offset == 0 {
		return
	}
	epoch, known := l.epochs().at(end.offset - 1)
	if !known {
		epoch = -1
	}
	c.AdvanceSyncPoint(syncpoint.Point{Offset: end.offset, Segment: end.segment, Position: end.pos, LeaderEpoch: epoch})
}

// firstSyncPoint is the last step of a segment's first sync. It makes the sync point durable, so that a power cut
// cannot hide that the segment existed.
type firstSyncPoint struct {
	log *Log
	end logPosition
}

func (s *firstSyncPoint) Sync() error {
	s.log.advanceSyncPointDurably(s.end)
	return nil
}

func (l *Log) advanceSyncPointDurably(end logPosition) {
	l.advanceSyncPoint(end)
	if c := l.commitLog.Load(); c != nil {
		c.FlushSyncPoint()
	}
}

// needsFirstSyncPoint reports whether a sync up to end is the first with records of its segment, or of the one that a
// roll has just sealed. flush must be locked.
func (l *Log) needsFirstSyncPoint(end logPosition) bool {
	c, last := l.commitLog.Load(), l.flush.syncedAt
	if c == nil || last.segment == end.segment && last.pos > 0 && last.offset == l.synced.Load() {
		return false
	}
	point := c.SyncPoint() // it may be from before the start
	return point.Segment != end.segment || point.Position == 0
}

// withoutSyncPoint retracts the sync point while change runs, so that a crash meanwhile does not look like a loss.
// change may truncate or replace synced records, and must leave the log synced.
func (l *Log) withoutSyncPoint(change func() error) error {
	if c := l.commitLog.Load(); c != nil {
		if err := c.RetractSyncPoint(); err != nil {
			return err
		}
	}
	if err := change(); err != nil {
		return err
	}
	if end := l.end.load(); end.pos > 0 && end.offset == l.synced.Load() {
		l.advanceSyncPointDurably(end)
	}
	return nil
}

// tailEvidence is what a recovery knows of the records above the recovery point.
type tailEvidence struct {
	shared    *commitlog.Partition // nil without a commit log
	syncPoint syncpoint.Point
	// provenEnd is the offset below which a power cut cannot have lost a record.
	provenEnd int64
	lastEpoch int32 // of the last batch that was read
	// indexed has the batches that the offset indexes of damaged segments name.
	indexed map[indexedBatch]bool
}

// findProvenEnd extends the sync point by the commit log entries that continue it. If the commit log has lost frames,
// they explain any gap between entries, so every entry counts.
func (r *recovery) findProvenEnd() {
	point := r.shared.SyncPoint()
	// Compaction may have moved the batches below the recovery point.
	if point.Offset < r.recoveryPoint || r.keepGaps {
		point = syncpoint.Point{}
	}
	r.syncPoint, r.provenEnd = point, point.Offset
	for _, e := range r.redo.Entries {
		if r.redo.Missing != nil || point.Offset > 0 && e.Segment == point.Segment && e.Position == point.Position {
			point.Position += int64(e.Size)
			r.provenEnd = max(r.provenEnd, e.End)
		}
	}
}

// checkEnd reports the records that are, or may be, missing at the end of the recovered log.
func (r *recovery) checkEnd() error {
	if r.shared == nil {
		return nil
	}
	if err := r.reportUpTo(r.provenEnd, "the newest segment is gone"); err != nil {
		return err
	}
	if err := r.keepUnreplayed(); err != nil {
		return err
	}
	usesCommitLog := r.cfg.Load().FlushMessages == 1 || len(r.redo.Entries) > 0
	if lost := r.redo.Missing; lost != nil && usesCommitLog && lost.HidesEnd(r.redo.Entries) {
		if err := r.ReportLoss(Loss{From: r.formerEnd(r.end), To: UnknownEnd, Reason: lost.Reason()}); err != nil {
			return err
		}
	}
	if r.end < r.shared.SyncPoint().Offset { // a loss that is accepted must not be found again
		return r.shared.RetractSyncPoint()
	}
	return nil
}

func (r *recovery) isSyncPoint(s *segment, pos int64) bool {
	return pos > 0 && s.base == r.syncPoint.Segment && pos == r.syncPoint.Position
}

func (r *recovery) isBelowSyncPoint(s *segment, pos int64) bool {
	return s.base < r.syncPoint.Segment || s.base == r.syncPoint.Segment && pos < r.syncPoint.Position
}
