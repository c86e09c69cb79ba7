package log

import (
	"fmt"

	"gregor/internal/invariants"
)

// This file has the rules that only a bug can break, whatever the files, the clients and the leader do. The functions
// that begin with "check" run in every build. Those that begin with "assert" run only behind invariants.Enabled.

// impossible takes the log offline, so that a bug cannot go on to overwrite, acknowledge or delete records. A build
// with assertions ends instead.
func (l *Log) impossible(format string, args ...any) error {
	state := fmt.Sprintf(format, args...)
	if l.stopsAtBug {
		invariants.Failf("log %s: %s", l.Dir(), state)
	}
	return l.setOffline(fmt.Errorf("log %s is in an impossible state: %s; this is a bug in gregor and no fault of the "+
		"disk; restart the broker to recover the log from its files, and report this message", l.Dir(), state))
}

// checkAppendable precedes each write to s, the active segment. Log.mu must be held, so the log end stands still and
// the other offsets only rise.
func (l *Log) checkAppendable(s *segment) error {
	end, size := l.end.load(), s.size.Load()
	if end.segment != s.base || end.pos != size {
		return l.impossible("the log ends at byte %d of segment %d, but its active segment %d has %d bytes",
			end.pos, end.segment, s.base, size)
	}
	// The new records would count as committed or durable before they are.
	if high, durable := l.HighWatermark(), l.DurableEnd(); max(high, durable) > end.offset {
		return l.impossible("the log ends at offset %d, but its high watermark is %d and its durable end %d",
			end.offset, high, durable)
	}
	return nil
}

// checkDeletable precedes the deletion of the segments below base. The evidence is a proven log start. A tiered log
// may also delete its local copy of committed records. Log.files and Log.mu must be held.
func (l *Log) checkDeletable(base int64) error {
	start, high := l.StartOffset(), l.HighWatermark()
	belowStart := base <= start && l.doubtedStart() == nil
	copied := base <= high && l.tierMark.Load() != nil
	if !belowStart && !copied {
		return l.impossible("the segments below offset %d were to be deleted without evidence, with the log start "+
			"at %d and the high watermark at %d", base, start, high)
	}
	return nil
}

// assertOrder follows each change of the log end, the durable end or the high watermark. flush must be locked.
func (l *Log) assertOrder() {
	f := &l.flush
	high, durable, synced, end := l.HighWatermark(), f.durable.offset, l.synced.Load(), l.EndOffset()
	switch g := &f.gaps; {
	case high > durable:
		invariants.Failf("log %s: the high watermark %d is above the durable end %d", l.Dir(), high, durable)
	case durable > end:
		invariants.Failf("log %s: the durable end %d is above the log end %d", l.Dir(), durable, end)
	case synced > end:
		invariants.Failf("log %s: the recovery point %d is above the log end %d", l.Dir(), synced, end)
	case !f.leading && f.limit != NoLimit && f.limit > end:
		invariants.Failf("log %s: a follower that ends at %d may commit up to %d, before it has those records",
			l.Dir(), end, f.limit)
	case g.closed > g.syncing || g.syncing > g.last:
		invariants.Failf("log %s: a gap is closed before its sync: closed %d, syncing %d, last %d",
			l.Dir(), g.closed, g.syncing, g.last)
	}
}

// assertHighRises precedes each rise of the high watermark. flush must be locked.
func (l *Log) assertHighRises(to logPosition) {
	if limit := min(l.flush.limit, l.flush.hold.offset); to.offset > limit {
		invariants.Failf("log %s: the high watermark rises to %d, above its limit %d", l.Dir(), to.offset, limit)
	}
}

// assertReceipt precedes the use of a receipt of the commit log. flush must be locked.
func (l *Log) assertReceipt(offset int64, gap uint64) {
	if last, end := l.flush.gaps.last, l.EndOffset(); gap > last || offset > end {
		invariants.Failf("log %s: the commit log confirms offset %d after gap %d, but the log ends at %d after gap %d",
			l.Dir(), offset, gap, end, last)
	}
}

// assertStartRises precedes each move of the log start, except by a truncation, a rebuild or the correction of an
// unproven start. Log.mu must be held.
func (l *Log) assertStartRises(to int64) {
	if start, high := l.StartOffset(), l.HighWatermark(); to < start || to > high {
		invariants.Failf("log %s: the log start moves from %d to %d, with the high watermark at %d",
			l.Dir(), start, to, high)
	}
}

// assertAppend precedes the move of the log end past size bytes that were written to s. Log.mu must be held.
func (l *Log) assertAppend(s *segment, size int, next logPosition) {
	switch end := l.end.load(); {
	case next.offset <= end.offset:
		invariants.Failf("log %s: an append moves the log end from %d to %d", l.Dir(), end.offset, next.offset)
	case s != l.list.Load().active() || next.segment != s.base || next.pos != end.pos+int64(size):
		invariants.Failf("log %s: an append of %d bytes at %+v ends at %+v", l.Dir(), size, end, next)
	case !s.fits(next.offset - 1):
		invariants.Failf("log %s: the index of segment %d cannot hold offset %d", l.Dir(), s.base, next.offset-1)
	}
}

// assertSettled checks the whole state after Open, a truncation or a rebuild. Log.mu must be held.
func (l *Log) assertSettled() {
	l.flush.Lock()
	defer l.flush.Unlock()
	l.assertOrder()
	list, epochs := *l.list.Load(), l.epochs()
	start, high, end, active := l.StartOffset(), l.high.load(), l.end.load(), list.active()
	holder := list[max(list.find(high.segment), 0)]
	switch {
	case start > high.offset:
		invariants.Failf("log %s: the log start %d is above the high watermark %d", l.Dir(), start, high.offset)
	case l.LocalStart() < list[0].base:
		invariants.Failf("log %s: the log starts at %d, but its first segment at %d", l.Dir(), start, list[0].base)
	case end.segment != active.base || end.pos != active.size.Load() || end.offset < active.base:
		invariants.Failf("log %s: the log ends at %+v, but its active segment %d has %d bytes",
			l.Dir(), end, active.base, active.size.Load())
	case holder.base == high.segment && high.pos > holder.size.Load():
		invariants.Failf("log %s: the high watermark %+v is beyond the %d bytes of its segment",
			l.Dir(), high, holder.size.Load())
	case len(epochs) > 0 && epochs[len(epochs)-1].Start > end.offset:
		invariants.Failf("log %s: the leader epoch %+v begins above the log end %d",
			l.Dir(), epochs[len(epochs)-1], end.offset)
	}
}

// assertSegments precedes the publication of a segment list.
func (l *Log) assertSegments(list segments) {
	for i := 1; i < len(list); i++ {
		if list[i].base <= list[i-1].base {
			invariants.Failf("log %s: segment %d follows segment %d", l.Dir(), list[i].base, list[i-1].base)
		}
	}
}

// assertReplaceable precedes the swap of a compacted segment for old, which next follows. Log.files must be held.
func (l *Log) assertReplaceable(fresh *segment, old segments, next *segment) {
	switch high := l.HighWatermark(); {
	case fresh.base != old[0].base:
		invariants.Failf("log %s: compaction replaces segment %d with segment %d", l.Dir(), old[0].base, fresh.base)
	case next.base > high:
		invariants.Failf("log %s: compaction has reached offset %d, above the high watermark %d", l.Dir(), next.base, high)
	}
}

// assertRewritable precedes a truncation or a rebuild, which a sync or a replay of the commit log would undo.
func (l *Log) assertRewritable() {
	if synced, end := l.synced.Load(), l.EndOffset(); synced != end {
		invariants.Failf("log %s: its files change while the offsets from %d to %d are not synced", l.Dir(), synced, end)
	}
	if c := l.commitLog.Load(); c != nil && c.InFile() {
		invariants.Failf("log %s: its files change while the commit log has some of its records", l.Dir())
	}
}

// assertRetention precedes the move of the log start by Retain, past the first q.gone segments.
func (q *retentionPass) assertRetention(start int64) {
	if q.gone <= q.below {
		return
	}
	switch r, dir := q.limits, q.log.Dir(); {
	case start > q.high:
		invariants.Failf("log %s: retention deletes up to %d, above the high watermark %d", dir, start, q.high)
	case r.keepFor != "" && start > r.keepFrom:
		invariants.Failf("log %s: retention deletes up to %d, but must keep from %d (%s)", dir, start, r.keepFrom, r.keepFor)
	case r.Ms < 0 && (r.Bytes < 0 || q.newer[q.gone-1] < r.Bytes):
		invariants.Failf("log %s: retention deletes up to %d, but no limit of %+v is exceeded", dir, start, r)
	}
}

// assertEpochs precedes the publication of leader epochs. The checkpoint could not be read back in another order.
func (l *Log) assertEpochs(list epochList) {
	for i := 1; i < len(list); i++ {
		if list[i].Epoch <= list[i-1].Epoch || list[i].Start <= list[i-1].Start {
			invariants.Failf("log %s: the leader epoch %+v follows %+v", l.Dir(), list[i], list[i-1])
		}
	}
}

// assertEpochAssigned follows the assignment of an epoch from offset start on. Only a truncation, or a batch of the
// leader that contradicts them, takes epochs back. Log.mu must be held.
func (l *Log) assertEpochAssigned(before epochList, epoch int32, start int64) {
	was, _ := before.at(start - 1)
	if is, _ := l.epochs().at(start - 1); is != was {
		invariants.Failf("log %s: the leader epoch of offset %d changes from %d to %d", l.Dir(), start-1, was, is)
	}
	if len(before) > 0 {
		epoch = max(epoch, before[len(before)-1].Epoch)
	}
	if latest, ok := l.LatestEpoch(); epoch >= 0 && (!ok || latest != epoch) {
		invariants.Failf("log %s: the latest leader epoch is %d instead of %d", l.Dir(), latest, epoch)
	}
}

// assertStableMoves follows each change of the open transactions, except by a reload of the producers. before is the
// former Log.firstOpen. Log.mu must be held.
func (l *Log) assertStableMoves(before int64) {
	if l.Err() != nil {
		return // a reload may have failed halfway
	}
	if first, high := l.firstOpen.Load(), l.HighWatermark(); first < min(before, high) {
		invariants.Failf("log %s: the last stable offset goes back from %d to %d", l.Dir(), min(before, high), first)
	}
}

// assertStableHeld follows the append of a marker, which must not release its transaction before it is committed.
func (l *Log) assertStableHeld(before, marker int64) {
	if first := l.firstOpen.Load(); first != before {
		invariants.Failf("log %s: the uncommitted marker at %d moves the first open offset from %d to %d",
			l.Dir(), marker, before, first)
	}
}

// assertFetched checks the result of a Fetch. It trusts no offset that was read from a file, which may be damaged.
func (l *Log) assertFetched(r *FetchRequest, bound logPosition, out *Fetched) {
	w, s := out.Watermarks, &out.Slice
	wrongEnd := (r.Limit == ToHighWatermark && out.End != w.HighWatermark) ||
		(r.Limit == ToLastStable && out.End != w.LastStable)
	switch {
	case w.LogStart > w.LastStable || w.LastStable > w.HighWatermark:
		invariants.Failf("log %s: a fetch has the watermarks %+v", l.Dir(), w)
	case wrongEnd:
		invariants.Failf("log %s: a fetch with limit %d and the watermarks %+v reads up to %d", l.Dir(), r.Limit, w, out.End)
	case s.Size <= 0:
	case r.Offset >= out.End || s.seg.base > bound.segment:
		invariants.Failf("log %s: a fetch from %d up to %+v returns records of segment %d",
			l.Dir(), r.Offset, bound, s.seg.base)
	case s.seg.base == bound.segment && bound.pos != unknownPos && s.Pos+int64(s.Size) > bound.pos:
		invariants.Failf("log %s: a fetch up to %+v returns %d bytes at byte %d", l.Dir(), bound, s.Size, s.Pos)
	case s.Size > r.MaxBytes && !(r.MinOne && s.Size <= s.FirstBatch):
		invariants.Failf("log %s: a fetch of at most %d bytes returns %d", l.Dir(), r.MaxBytes, s.Size)
	}
}
