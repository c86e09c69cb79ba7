package log

import (
	"gregor/log/batch"
	"gregor/log/internal/commitlog"
	"gregor/log/producer"
)

// A small append is durable as soon as the directory's commit log has it, provided that everything before it is durable
// too. Whatever the commit log does not have is a gap: a large append, a new segment, a new leader epoch. Only a sync
// of the log's own files closes a gap, and later appends count when both have happened.

const (
	// largeAppend is the size from which writing the bytes twice costs more than a sync of the segment.
	largeAppend = 32 << 10
	// largeBacklog is the same for all appends that wait to become durable. A sync covers about half of them.
	largeBacklog = 128 << 10
	// bulkSyncs is how long a large backlog is remembered. That of a busy log is small after each sync, and if the next
	// appends went to the commit log, they would be written twice and still wait for the sync of those before them.
	bulkSyncs = 3
	// fullSync is the size from which a sync gains too little by waiting for further deferred appends.
	fullSync = 256 << 10
)

// gaps numbers the gaps of a log. Guarded by flushState.Mutex.
type gaps struct {
	last    uint64
	syncing uint64 // the last that a sync has begun to close
	closed  uint64
	// staleBelow is the first gap after which a receipt still means something.
	staleBelow uint64
	// waiting is the newest receipt, if a gap before it is still open.
	waiting commitlog.Receipt
	// bytes were appended without the commit log since the last sync began.
	bytes int64
	// bulk counts the syncs that have yet to begin before appends go to the commit log again.
	bulk int
	// deferred says that a sync has been left to Commit.
	deferred bool
	// bypass keeps appends out of the commit log until ready is called.
	bypass bool
	// inDoubt does the same until a sync includes the active segment. After a kill or a failed sync, a truncation of
	// that segment may be only in the page cache, and a replay would not overwrite the batches that come back.
	inDoubt bool
}

// discardReceipts makes everything written so far depend on the next sync.
func (g *gaps) discardReceipts() {
	g.last++
	g.staleBelow, g.waiting = g.last, commitlog.Receipt{}
}

// commitLogCommitter is a committer whose directory has a commit log.
type commitLogCommitter interface{ CommitLog() *commitlog.Partition }

func commitLogOf(committer any) *commitlog.Partition {
	if c, ok := committer.(commitLogCommitter); ok {
		return c.CommitLog()
	}
	return nil
}

// commitOwner is the log as the commit log knows it.
type commitOwner struct {
	*commitlog.Partition
	log *Log
}

// attach makes p the log's place in a commit log. It may be nil.
func (l *Log) attach(p *commitlog.Partition) {
	l.detach()
	if p == nil {
		l.commitLog.Store(nil)
		return
	}
	owner := &commitOwner{p, l}
	l.commitLog.Store(owner)
	p.Attach(owner, l.EndOffset())
}

// detach tells the commit log that no further sync will come.
func (l *Log) detach() {
	if c := l.commitLog.Load(); c != nil {
		c.Detach(c)
	}
}

// AppendDeferred is Append for a caller that has more to append, to any log, and then calls Commit of each. The batch
// may not become durable before that.
func (l *Log) AppendDeferred(b []byte, h batch.Header, leaderEpoch int32) (Appended, error) {
	return l.appendBatch(b, h, leaderEpoch, appendMode{check: (*producer.State).Check, deferred: true})
}

// Commit makes the deferred appends durable. It writes the commit log for all logs of the directory. With wait, the
// caller's goroutine does that unless another is at it, which saves waking a thread. Either way the high watermark
// tells the result.
func (l *Log) Commit(wait bool) {
	l.flush.Lock()
	due := l.flush.gaps.deferred
	l.flush.Unlock()
	if due {
		l.markDirty()
	}
	if c := l.commitLog.Load(); c != nil {
		c.Commit(wait)
	}
}

// publishEnd makes the bytes b, which end at end in s, a part of the log. Log.mu must be held.
func (l *Log) publishEnd(s *segment, end mark, b []byte, deferred bool) {
	// Readers look for bytes below end only after end is stored, so size goes first.
	s.size.Store(end.pos)
	f := &l.flush
	f.Lock()
	defer f.Unlock()
	l.end.store(end)
	if f.backlog(end) >= largeBacklog {
		f.gaps.bulk = bulkSyncs
	}
	at := commitlog.Place{Segment: end.segment, Position: end.pos - int64(len(b)), End: end.offset}
	if c := l.commitLog.Load(); c == nil || !l.isSmall(len(b)) || !c.Add(at, b, f.gaps.last, !deferred) {
		f.gaps.last++
		f.gaps.bytes += int64(len(b))
	}
}

// backlog returns how many bytes of the active segment, which ends at end, are not durable. f must be locked.
func (f *flushState) backlog(end mark) int64 {
	if f.durable.segment != end.segment {
		return end.pos
	}
	return end.pos - f.durable.pos
}

// isSmall reports whether an append is one for the commit log. flush must be locked.
func (l *Log) isSmall(size int) bool {
	g := &l.flush.gaps
	return size < largeAppend && g.bulk == 0 && !g.bypass && !g.inDoubt && l.cfg.Load().FlushMessages == 1
}

// needsOwnSync reports whether a gap waits for a sync to begin. With mayDefer, a small sync is left to Commit instead.
func (l *Log) needsOwnSync(mayDefer bool) bool {
	l.flush.Lock()
	defer l.flush.Unlock()
	g := &l.flush.gaps
	open := g.last > g.syncing
	if open && mayDefer && g.bytes < fullSync {
		g.deferred = true
		return false
	}
	return open
}

// beginClosingGaps is called when a sync begins that covers all of the log. flush must be locked.
func (l *Log) beginClosingGaps() {
	g := &l.flush.gaps
	g.syncing, g.bytes, g.deferred = g.last, 0, false
	g.bulk = max(g.bulk-1, 0)
	if c := l.commitLog.Load(); c != nil {
		c.BeginSync()
	}
}

// closeGaps is called when that sync has made the log durable up to end. It returns how far the log is durable with
// the commit log. flush must be locked.
func (l *Log) closeGaps(end mark) mark {
	g := &l.flush.gaps
	g.closed = g.syncing
	if c := l.commitLog.Load(); c != nil {
		c.EndSync(end.offset)
	}
	if r := g.waiting; r.Tag <= g.closed {
		if g.waiting = (commitlog.Receipt{}); r.Offset > end.offset {
			return mark{offset: r.Offset, segment: r.Segment, pos: r.Position}
		}
	}
	return end
}

// Committed implements commitlog.Owner.
func (c *commitOwner) Committed(r commitlog.Receipt, durable bool) {
	l := c.log
	f := &l.flush
	f.Lock()
	switch {
	case r.Tag < f.gaps.staleBelow || l.writable() != nil:
	case !durable:
		f.gaps.discardReceipts()
		defer l.markDirty()
	case r.Tag > f.gaps.closed:
		f.gaps.waiting = r
	default:
		f.highRose = l.raiseDurable(mark{offset: r.Offset, segment: r.Segment, pos: r.Position}) || f.highRose
	}
	f.Unlock()
}

// Announce implements commitlog.Owner.
func (c *commitOwner) Announce() {
	f := &c.log.flush
	f.Lock()
	rose := f.highRose
	f.highRose = false
	f.Unlock()
	c.log.durableRaised(rose)
}

// SyncSegments implements commitlog.Owner.
func (c *commitOwner) SyncSegments() { c.log.requestSync() }

// leaveCommitLog syncs the log and takes its records out of the commit log, so that no replay can bring back what the
// caller is about to change. It runs between exclude and ready, without Log.mu.
func (l *Log) leaveCommitLog() error {
	l.flush.Lock()
	l.flush.gaps.bypass = true
	l.flush.gaps.discardReceipts()
	l.flush.Unlock()
	if err := l.flushExcluded(); err != nil {
		return err
	}
	if c := l.commitLog.Load(); c != nil {
		return c.Void()
	}
	return nil
}

// voidSealed makes sure that the commit log has no records of sealed segments. Log.files must be held.
func (l *Log) voidSealed() error {
	if c := l.commitLog.Load(); c == nil || !c.InFile() {
		return nil
	}
	l.exclude()
	defer l.ready()
	return l.leaveCommitLog()
}
