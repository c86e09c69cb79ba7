package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/internal/invariants"
)

// TruncateTo removes the records from offset on, including the whole batch that holds offset. The caller first
// checkpoints a recovery point no higher than the new log end, because a crash would otherwise look like a loss. A
// replica uses Follower.Truncate instead.
func (l *Log) TruncateTo(offset int64) error {
	return l.changeFiles(l.writable, func() error {
		if start := l.LocalStart(); offset < start {
			return fmt.Errorf("%w: truncating to %d, the log starts at %d", ErrOffsetOutOfRange, offset, start)
		}
		if offset >= l.EndOffset() {
			// No record is removed, but the empty leader epochs at the log end have diverged too.
			return l.offlineIf(l.setEpochs(l.epochs().truncateEnd(l.EndOffset())))
		}
		cut, err := l.cutPoint(offset)
		if err == nil {
			err = l.truncate(cut)
		}
		return l.offlineIf(err)
	})
}

// TruncateFullyAndStartAt empties the log and continues at offset. The caller first checkpoints a recovery point of 0.
func (l *Log) TruncateFullyAndStartAt(offset int64) error {
	if offset < 0 {
		return fmt.Errorf("%w: starting at %d", ErrOffsetOutOfRange, offset)
	}
	return l.changeFiles(l.writable, func() error { return l.offlineIf(l.startOver(offset)) })
}

// startOver replaces all segments with an empty one at offset. It runs inside changeFiles.
func (l *Log) startOver(offset int64) (err error) {
	defer func() {
		if err != nil {
			l.lowerOffsets(logPosition{}) // any segment may be gone, so the checkpoints must promise nothing
		}
	}()
	old := *l.list.Load()
	at := logPosition{offset: offset, segment: offset}
	l.lowerOffsets(at)
	if l.tierMark.Load() != nil {
		// Delete the first segment last. If a crash left only later ones, its records would be taken for remote.
		if err := l.removeSynced(old[1:]); err != nil {
			return err
		}
		old = old[:1]
	}
	// A segment that could not be deleted may have the name of the new one.
	if err := l.removeSynced(slices.Concat(l.discards.segments, old)); err != nil {
		return err
	}
	l.discards.segments = nil
	if err := l.removeTierMark(); err != nil {
		return err
	}
	s, err := l.createSegment(offset)
	if err != nil {
		return err
	}
	l.start.Store(offset)
	l.publishSegments(segments{s}, at)
	if err := l.setEpochs(epochList{}); err != nil {
		return err
	}
	l.producers.Reset()
	l.publishProducers()
	l.publishFirstOpen()
	for _, offset := range l.snapshots.offsets {
		l.removeSnapshot(offset, nil)
	}
	l.snapshots = snapshotList{}
	return l.fs.SyncDir(l.Dir())
}

// removeSynced deletes segments durably, so that a crash cannot bring them back after their offsets are reused.
func (l *Log) removeSynced(list segments) error {
	if len(list) == 0 {
		return nil
	}
	if err := removeAll(list); err != nil {
		return err
	}
	return l.fs.SyncDir(l.Dir())
}

// changeFiles runs f, which rewrites the log's files, while no append or sync can run. It first syncs the log and takes
// its records out of the commit log. allowed is checked under Log.mu. f must take the log offline if it leaves the
// files in an unknown state.
func (l *Log) changeFiles(allowed, f func() error) error {
	defer l.keepFileLimit()
	l.files.Lock()
	defer l.files.Unlock()
	l.pauseSyncs()
	defer l.waiters.wakeAll()
	defer l.resumeSyncs()
	if err := l.leaveCommitLog(); err != nil {
		return err
	}
	defer l.advanceLastStable()
	l.mu.Lock()
	defer l.mu.Unlock()
	// An append may have come between the sync and the lock.
	if _, err := l.flushWithoutWaking(); err != nil {
		return err
	}
	if err := allowed(); err != nil {
		return err
	}
	if err := l.withdraw(allSegments()); err != nil {
		return err
	}
	defer l.reinstate()
	if invariants.Enabled {
		l.assertRewritable()
	}
	err := l.withoutSyncPoint(f)
	if invariants.Enabled && err == nil {
		l.assertSettled()
	}
	return err
}

// reserveCut writes the buffered index entries of the segment that holds cut, so that a full disk stops a truncation
// before it has changed anything. It runs inside changeFiles.
func (l *Log) reserveCut(cut logPosition) error {
	list := *l.list.Load()
	s := list[list.find(cut.segment)]
	err := errors.Join(s.offsets.seal(), s.times.seal())
	if s.aborted.entries() > 0 {
		err = errors.Join(err, s.aborted.seal())
	}
	if err != nil {
		return l.storageFailed(fmt.Errorf("writing the indexes of %s: %w", s.path(logExt), err))
	}
	return nil
}

// truncate makes cut the end of the log. A crash midway leaves a log that is truncated less, or whose indexes are
// incomplete. It runs inside changeFiles.
func (l *Log) truncate(cut logPosition) error {
	list := *l.list.Load()
	i := list.find(cut.segment)
	old := list[i]
	l.lowerOffsets(cut)
	l.start.Store(min(l.start.Load(), cut.offset)) // the removed batch may hold the log start offset
	if err := l.removeSynced(list[i+1:]); err != nil {
		return err
	}
	if err := old.cutIndexes(cut.offset); err != nil {
		return err
	}
	// Readers may be using the old segment's indexes, so a new segment of the same name replaces it.
	s := newSegment(l, old.base)
	s.txnCheckDue.Store(old.txnCheckDue.Load())
	if cut.pos == 0 {
		// A segment without records cannot be rolled, so it gets a new file: see segmentWriter.truncated.
		if err := l.replaceFile(s.name(logExt), nil); err != nil {
			return err
		}
	}
	old.shortened.Store(true)
	if err := l.reopenCut(s, cut.pos); err != nil {
		return err
	}
	s.writer.truncated = cut.pos > 0
	l.publishSegments(append(slices.Clone(list[:i]), s), cut)
	old.retire()
	epochs := l.epochs().truncateEnd(cut.offset)
	if err := l.setEpochs(epochs); osfile.NoSpace(err) {
		l.setEpochsInMemory(epochs)
	} else if err != nil {
		return err
	}
	expiredBelow := min(l.producers.ExpiredBelow(), cut.offset)
	if err := l.reloadProducers(); err != nil {
		return err
	}
	l.producers.ExpireBelow(expiredBelow) // the next Tick removes those that an older snapshot has brought back
	l.publishProducers()
	return l.fs.SyncDir(l.Dir())
}

// lowerOffsets moves the recovery point, the durable end and the high watermark down to at. It precedes a truncation,
// so that the records that will be truncated are not read, reported or checkpointed.
func (l *Log) lowerOffsets(at logPosition) {
	f := &l.flush
	f.Lock()
	defer f.Unlock()
	l.synced.Store(min(l.synced.Load(), at.offset))
	l.cleanBelow.Store(min(l.cleanBelow.Load(), at.offset))
	if f.durable.offset > at.offset {
		l.setDurable(at)
	}
	l.replicatedEnd.Store(min(l.replicatedEnd.Load(), at.offset))
	if f.limit != NoLimit {
		f.limit = min(f.limit, at.offset)
	}
	if l.HighWatermark() > at.offset {
		// The markers that will be truncated have ended transactions that begin below at. Nothing counts as stable
		// until the producers are loaded again, and the reads that are under way are repeated.
		l.firstOpen.Store(0)
		l.high.reset(at)
		l.truncations.Add(1)
	}
}

// publishSegments replaces the segment list after a truncation or a rebuild. The segments must be synced up to end.
func (l *Log) publishSegments(list segments, end logPosition) {
	l.setSegments(list)
	f := &l.flush
	f.Lock()
	l.end.reset(end)
	l.truncations.Add(1)
	l.synced.Store(end.offset)
	f.syncedAt = end
	l.setDurable(end)
	f.ends = nil
	if high := l.HighWatermark(); high >= end.offset || high < l.LocalStart() {
		l.high.reset(end)
	}
	f.Unlock()
	l.changed = true
}

// cutPoint returns the end of the last batch that lies wholly below offset. After compaction that can be well below
// offset, and it is where recovery would find the log end.
func (l *Log) cutPoint(offset int64) (logPosition, error) {
	list := *l.list.Load()
	i := max(list.find(offset), 0)
	cut, err := list[i].cutPoint(offset)
	// The log must not end in a gap: a follower could not fetch its way to that end.
	for ; err == nil && cut.pos == 0 && i > 0 && cut.offset > l.StartOffset(); i-- {
		previous, err := list[i-1].cutPoint(cut.offset)
		if err != nil || previous.offset == cut.offset {
			return cut, err
		}
		cut = previous
	}
	return cut, err
}

// cutPoint returns the end of the last batch of s that lies wholly below offset, or the start of s.
func (s *segment) cutPoint(offset int64) (logPosition, error) {
	l, cut := s.log, logPosition{offset: s.base, segment: s.base}
	if err := s.loadIndexes(); err != nil {
		return cut, err
	}
	file, err := l.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return cut, err
	}
	defer l.handles.release(&s.data)
	buf := l.handles.blocks.get()
	defer l.handles.blocks.put(buf)
	scan := scanner{file: file, end: s.size.Load(), buf: buf.b}
	if err = s.startScan(&scan, offset-1); err == nil && scan.at > 0 && scan.entry.LastOffset >= offset {
		scan.pos = 0 // the index is wrong
		err = scan.next()
	}
	for ; err == nil && scan.entry.LastOffset < offset; err = scan.next() {
		cut.offset, cut.pos = scan.entry.LastOffset+1, scan.pos
	}
	if err == nil || err == io.EOF {
		return cut, nil
	}
	return cut, s.damaged(&scan, err)
}

// cutIndexes durably removes the index entries from offset end on. A stale entry could otherwise be taken for one of
// the batches that are appended next.
func (s *segment) cutIndexes(end int64) error {
	last, err := s.offsets.floor(end - s.base - 1)
	if err != nil {
		return err
	}
	newest, err := s.timeBefore(end)
	if err != nil {
		return err
	}
	return errors.Join(s.offsets.cut(last.number+1), s.times.cut(newest.number+1), s.cutAborted(end))
}

// reopenCut opens the file of s for writing, truncates it at pos, and loads it as after a clean stop.
func (l *Log) reopenCut(s *segment, pos int64) error {
	f, err := l.fs.Open(s.path(logExt))
	if err != nil {
		return err
	}
	s.pin(f)
	if err := errors.Join(f.Truncate(pos), f.Sync()); err != nil {
		return err
	}
	r := &recovery{Log: l, headersOnly: true}
	damage, err := r.load(s)
	if damage != nil {
		return &CorruptError{File: s.path(logExt), Pos: s.size.Load(), Err: damage}
	}
	return err
}

// reloadProducers rebuilds the producer state for the current log end.
func (l *Log) reloadProducers() error {
	r := &recovery{Log: l, list: *l.list.Load(), end: l.EndOffset(), inv: &inventory{snapshots: l.snapshots.offsets}}
	l.snapshots.since = 0
	err := r.loadProducers()
	l.snapshots.offsets = r.inv.snapshots
	return err
}
