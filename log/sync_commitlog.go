package log

import (
	"gregor/internal/invariants"
	"gregor/log/internal/commitlog"
)

// An append is durable as soon as the directory's commit log has it, provided that everything before it is durable too.
// A change that the commit log does not have is called a gap: a bulk append, a new segment or a new leader epoch. Only
// a sync of the log's own files closes a gap, so a later append needs both that sync and its commit log write.

// fullSync is the size in bytes from which a sync starts without waiting for further deferred appends.
const fullSync = 256 << 10

// gaps numbers the gaps of a log. Guarded by flushState.Mutex.
type gaps struct {
	last    uint64
	syncing uint64 // the last that a sync has begun to close
	closed  uint64
	// staleBelow invalidates the receipts that are tagged with an earlier gap.
	staleBelow uint64
	// waiting is the newest receipt, if a gap before it is still open.
	waiting commitlog.Receipt
	// bytes counts what was appended without the commit log since the last sync began.
	bytes int64
	// deferred is set when requesting a sync has been left to Commit.
	deferred bool
	// bypass keeps appends out of the commit log until resumeSyncs.
	bypass bool
	// inDoubt does the same until a sync includes the active segment. After a kill or a failed sync, a truncation of
	// that segment may be only in the page cache, and a replay would not overwrite the batches that come back.
	inDoubt bool
}

// add records a gap of size bytes.
func (g *gaps) add(size int) {
	g.last++
	g.bytes += int64(size)
}

// discardReceipts makes everything written so far depend on the next sync.
func (g *gaps) discardReceipts() {
	g.last++
	g.staleBelow, g.waiting = g.last, commitlog.Receipt{}
}

// commitOwner implements commitlog.Owner for a log.
type commitOwner struct {
	*commitlog.Partition
	log *Log
}

// attach connects the log to its partition of a commit log. p may be nil.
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

// Commit makes the deferred appends durable by writing the commit log, for all logs of the directory. With wait, the
// caller's goroutine writes it if the disk is idle and fast, which saves waking a thread. In either case the high
// watermark shows the result.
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

// syncMode says how an append becomes durable.
type syncMode struct {
	deferred bool // the caller calls Commit
	// bulk keeps the records out of the commit log, where acknowledgements would wait behind them.
	bulk bool
}

// publishEnd moves the log end to end, after b was written to s, and offers b to the commit log. Log.mu must be held.
func (l *Log) publishEnd(s *segment, end logPosition, b []byte, mode syncMode) {
	if invariants.Enabled {
		l.assertAppend(s, len(b), end)
	}
	l.bulk.Store(mode.bulk)
	// size is stored first, so that a reader who sees the new log end finds its bytes.
	s.size.Store(end.pos)
	f := &l.flush
	f.Lock()
	defer f.Unlock()
	l.end.store(end)
	if invariants.Enabled {
		l.assertOrder()
	}
	if f.source != nil && f.source.committer.Appended != nil {
		f.source.committer.Appended(len(b))
	}
	c := l.commitLog.Load()
	if c == nil || mode.bulk || !l.mayUseCommitLog() || !c.Admit(len(b), f.backlog(end)) {
		f.gaps.add(len(b))
		return
	}
	at := commitlog.Place{Segment: end.segment, Position: end.pos - int64(len(b))}
	for len(b) > 0 {
		var size int
		size, at.End = firstEntry(b, end.offset)
		if !c.Add(at, b[:size], f.gaps.last, !mode.deferred) {
			f.gaps.add(size)
		}
		b, at.Position = b[size:], at.Position+int64(size)
	}
}

// firstEntry returns the size of the next commit log entry, which is one or more whole batches from the start of b, and
// the offset after it. end is the offset after all of b.
func firstEntry(b []byte, end int64) (size int, next int64) {
	if len(b) <= commitlog.MaxAppend {
		return len(b), end
	}
	for size < len(b) {
		e := entryAt(b, size)
		if size > 0 && size+e.Size > commitlog.MaxAppend {
			break
		}
		size, next = size+e.Size, e.LastOffset+1
	}
	return size, next
}

// backlog returns how many bytes of the active segment, which ends at end, are not durable. f must be locked.
func (f *flushState) backlog(end logPosition) int64 {
	if f.durable.segment != end.segment {
		return end.pos
	}
	return end.pos - f.durable.pos
}

// mayUseCommitLog reports whether the commit log may acknowledge an append. flush must be locked.
func (l *Log) mayUseCommitLog() bool {
	g := &l.flush.gaps
	return !g.bypass && !g.inDoubt && l.cfg.Load().FlushMessages == 1
}

// needsOwnSync reports whether a gap waits for a sync to begin. With mayDefer, a small sync is left to Commit instead.
func (l *Log) needsOwnSync(mayDefer bool) bool {
	l.flush.Lock()
	defer l.flush.Unlock()
	g := &l.flush.gaps
	open := g.last > g.syncing
	if open && mayDefer && g.bytes < invariants.Threshold[int64]("full-sync", fullSync, 1<<10) {
		g.deferred = true
		return false
	}
	return open
}

// beginClosingGaps is called when a sync begins that covers all of the log. flush must be locked.
func (l *Log) beginClosingGaps() {
	g := &l.flush.gaps
	g.syncing, g.bytes, g.deferred = g.last, 0, false
	if c := l.commitLog.Load(); c != nil {
		c.BeginSync()
	}
}

// closeGaps is called when that sync has made the log durable up to end. It returns the durable end, which a waiting
// receipt of the commit log may put beyond end. flush must be locked.
func (l *Log) closeGaps(end logPosition) logPosition {
	g := &l.flush.gaps
	g.closed = g.syncing
	if c := l.commitLog.Load(); c != nil {
		c.EndSync(end.offset)
	}
	if r := g.waiting; r.Tag <= g.closed {
		if g.waiting = (commitlog.Receipt{}); r.Offset > end.offset {
			return logPosition{offset: r.Offset, segment: r.Segment, pos: r.Position}
		}
	}
	return end
}

// Committed implements commitlog.Owner. It raises the durable end to the receipt, unless an earlier gap is still open.
func (c *commitOwner) Committed(r commitlog.Receipt, durable bool) {
	l := c.log
	f := &l.flush
	f.Lock()
	if invariants.Enabled && r.Tag >= f.gaps.staleBelow {
		l.assertReceipt(r.Offset, r.Tag)
	}
	switch {
	case r.Tag < f.gaps.staleBelow || l.writable() != nil:
	case !durable:
		f.gaps.discardReceipts()
		defer l.markDirty()
	case r.Tag > f.gaps.closed:
		f.gaps.waiting = r
	default:
		f.highRose = l.raiseDurable(logPosition{offset: r.Offset, segment: r.Segment, pos: r.Position}) || f.highRose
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
// caller is about to change. Syncs must be paused, and Log.mu must not be held.
func (l *Log) leaveCommitLog() error {
	l.flush.Lock()
	l.flush.gaps.bypass = true
	l.flush.gaps.discardReceipts()
	l.flush.Unlock()
	if err := l.flushPaused(); err != nil {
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
	l.pauseSyncs()
	defer l.resumeSyncs()
	return l.leaveCommitLog()
}
