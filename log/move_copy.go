package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gregor/internal/limits/pacing"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// Move moves a log that is in use to another directory, which may be on another disk. Copy copies most of it. Finish
// blocks appends, copies the rest, and switches the log to the new directory. Watches, readers and producers are not
// affected. Only Progress may be called from a second goroutine.
type Move struct {
	log *Log
	dir string

	copies map[*segment]*segmentCopy
	files  map[string]struct{} // indexes and snapshots that were copied, by name
	// followed is the last list of segments that Copy has compared with its copies.
	followed *segments

	offset atomic.Int64
	bytes  atomic.Int64
	// syncErr is a failed sync or writeback of a copy. It ends the move: a later sync would succeed without those
	// bytes.
	syncErr error

	rate  func() int64 // see SetRate
	pacer pacing.Pacer
	// source and target are the disks on which Copy takes turns. Finish takes none, because appends wait for it.
	source, target *diskturn.Disk
	// room is the claim of Copy on the new disk. Finish has none, because a claim may wait and the rest is small.
	room diskroom.Claim
}

// segmentCopy is the progress of copying one segment.
type segmentCopy struct {
	bytes   int64
	whole   bool  // it is sealed, and its indexes were copied
	patches int32 // of the segment when the copy began
}

const (
	// maxFinishBytes ends Copy: after a pass that copies no more than this, little is left for Finish.
	maxFinishBytes = 1 << 20
	// movePasses limits how often Copy tries to catch up with appends.
	movePasses = 20
)

// NewMove prepares to move the log to dir, which must exist and hold no files of a log.
func (l *Log) NewMove(dir string) *Move {
	return &Move{
		log: l, dir: dir, copies: make(map[*segment]*segmentCopy), files: make(map[string]struct{}),
		room: diskroom.Unlimited{},
	}
}

// Progress returns the number of bytes copied, and the offset below which all segments are copied.
func (m *Move) Progress() (bytes, offset int64) { return m.bytes.Load(), m.offset.Load() }

// SetRate limits Copy to the bytes per second that rate returns. A nil function or math.MaxInt64 is no limit. Finish
// is never limited, because appends wait for it.
func (m *Move) SetRate(rate func() int64) { m.rate = rate }

// TakeTurns makes Copy yield to the appends on the log's disk and on target, the disk of the new directory.
func (m *Move) TakeTurns(target *diskturn.Disk) { m.source, m.target = m.log.Disk(), target }

func (m *Move) limited() bool { return m.rate != nil && m.rate() != math.MaxInt64 }

// pace waits until n more bytes may be copied.
func (m *Move) pace(ctx context.Context, n int) error {
	if err := m.room.Take(ctx, int64(n)); err != nil {
		return err
	}
	if m.rate == nil {
		return ctx.Err()
	}
	return m.pacer.Wait(ctx, n, func() int64 { return max(m.rate(), 1) })
}

// Copy copies the log until little is left. Appends and reads continue meanwhile. If a broker's disk cannot spare the
// room, Copy removes the segments that it has copied, and may be called again.
func (m *Move) Copy(ctx context.Context) error {
	size := m.log.Size()
	m.room = diskroom.Of(m.log.fs, m.dir).Open(diskroom.Addition, size)
	defer func() { m.room = diskroom.Unlimited{} }()
	err := m.room.Reserve(ctx, size)
	if err == nil {
		err = m.catchUp(ctx)
	}
	if err == nil {
		m.room.Keep()
		return nil
	}
	m.room.Free()
	if diskroom.Lacks(err) {
		m.offset.Store(0)
		return cmp.Or(m.removeStale(nil), err)
	}
	return err
}

func (m *Move) catchUp(ctx context.Context) error {
	m.log.files.Lock() // so that the listing has no copy that a truncation is still writing
	entries, err := m.log.fs.List(m.log.Dir())
	m.log.files.Unlock()
	if err == nil {
		err = m.copyKept(ctx, entries)
	}
	if err != nil {
		return errors.Join(m.log.writable(), err)
	}
	before := int64(math.MaxInt64)
	// A limited copy must catch up, or Finish would hold appends for the whole backlog.
	for i := 0; i < movePasses || m.limited(); {
		if err := m.log.writable(); err != nil {
			return err
		}
		list := m.settledList()
		m.followed = list
		did, err := m.pass(ctx, *list)
		if err != nil && (ctx.Err() != nil || m.syncErr != nil || diskroom.Lacks(err) || m.settledList() == list) {
			return fmt.Errorf("copying log %s to %s: %w", m.log.Dir(), m.dir, err)
		}
		if err == nil && did <= maxFinishBytes {
			break
		}
		if !m.source.Contended() && !m.target.Contended() {
			i++
		} else if did >= before { // the log grows faster than the turns allow, so the copy would never end
			m.source, m.target = nil, nil
		}
		before = did
	}
	return m.log.writable()
}

// settledList returns the segments at a moment when no job is replacing their files. Compaction lists a new segment
// while its file names still belong to the old one, whose indexes must not be copied with it.
func (m *Move) settledList() *segments {
	m.log.files.Lock()
	defer m.log.files.Unlock()
	return m.log.list.Load()
}

// pass brings the copy up to date with list, and returns the number of bytes that it copied.
func (m *Move) pass(ctx context.Context, list segments) (did int64, err error) {
	if m.syncErr != nil {
		return 0, m.syncErr
	}
	if err := m.removeStale(list); err != nil {
		return 0, err
	}
	for i, s := range list {
		n, err := m.copySegment(ctx, s, i < len(list)-1)
		did += n
		if err != nil {
			return did, err
		}
		if i < len(list)-1 {
			m.offset.Store(list[i+1].base)
		}
	}
	return did, nil
}

// removeStale removes the copies of segments that were patched or have left the log. It then also removes the copied
// producer snapshots, because the log may have been truncated.
func (m *Move) removeStale(list segments) error {
	dropped := false
	for s, c := range m.copies {
		if slices.Contains(list, s) && s.patches.Load() == c.patches {
			continue
		}
		dropped = true
		for _, ext := range segmentExts() {
			if err := m.remove(s.name(ext)); err != nil {
				return err
			}
		}
		m.bytes.Add(-c.bytes)
		delete(m.copies, s)
	}
	if !dropped {
		return nil
	}
	for name := range m.files {
		if ext := filepath.Ext(name); ext == snapshotExt || ext == batchesExt {
			if err := m.remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Move) remove(name string) error {
	delete(m.files, name)
	return m.log.removeIfExists(filepath.Join(m.dir, name))
}

// copySegment copies and syncs the new bytes of s, and the indexes and snapshot of a sealed segment.
func (m *Move) copySegment(ctx context.Context, s *segment, sealed bool) (did int64, err error) {
	c := m.copies[s]
	if c == nil {
		c = &segmentCopy{patches: s.patches.Load()}
		m.copies[s] = c
	}
	if c.whole {
		return 0, nil
	}
	from := c.bytes
	if err := m.copyData(ctx, s, c); err != nil || !sealed {
		return c.bytes - from, err
	}
	for _, ext := range []string{indexExt, timeExt, txnExt, snapshotExt, batchesExt} {
		if err := m.copyFile(s.name(ext)); err != nil {
			return c.bytes - from, err
		}
	}
	c.whole = true
	return c.bytes - from, m.keepTime(s)
}

// keepTime preserves the modification time of a sealed segment, which retention uses if it has no timestamps.
func (m *Move) keepTime(s *segment) error {
	setter, ok := m.log.fs.(vfs.ModTimeSetter)
	if !ok {
		return nil
	}
	info, err := m.log.fs.Stat(s.path(logExt))
	if err != nil {
		return err
	}
	return setter.SetModTime(filepath.Join(m.dir, s.name(logExt)), info.ModTime())
}

// copyData copies the batches of s that are not copied yet.
func (m *Move) copyData(ctx context.Context, s *segment, c *segmentCopy) error {
	size := s.size.Load()
	from, err := m.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer m.log.handles.release(&s.data)
	to, err := m.open(s.name(logExt))
	if err != nil {
		return err
	}
	buf := m.log.handles.chunks.get()
	defer m.log.handles.chunks.put(buf)
	from = m.source.File(diskturn.Move, from)
	behind := trickle{disk: m.target, work: diskturn.Move, awaited: c.bytes, started: c.bytes}
	for err == nil && m.syncErr == nil && c.bytes < size {
		if err = m.followDeletions(s); err != nil {
			break
		}
		b := buf.b[:min(int64(len(buf.b)), size-c.bytes)]
		if err = m.pace(ctx, len(b)); err != nil {
			break
		}
		if _, err = from.ReadAt(b, c.bytes); err != nil {
			err = noEOF(err)
			break
		}
		if _, err = to.WriteAt(b, c.bytes); err == nil {
			c.bytes += int64(len(b))
			m.bytes.Add(int64(len(b)))
			m.syncErr = behind.wrote(to, c.bytes)
		}
	}
	m.syncErr = cmp.Or(m.syncErr, behind.wait())
	if err == nil && m.syncErr == nil {
		m.syncErr = to.Sync()
	}
	return errors.Join(err, m.syncErr, to.Close())
}

// followDeletions removes the copies of deleted segments during a pass, which a throttle can make last for hours. It
// fails if the copy of current is among them.
func (m *Move) followDeletions(current *segment) error {
	list := m.log.list.Load()
	if m.followed == nil || list == m.followed {
		return nil
	}
	m.followed = list
	if err := m.removeStale(*list); err != nil {
		return err
	}
	if m.copies[current] == nil {
		return errSegmentGone
	}
	return nil
}

// open opens or creates a file in the new directory, for writing.
func (m *Move) open(name string) (vfs.File, error) {
	path := filepath.Join(m.dir, name)
	f, err := m.log.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m.log.fs.Create(path)
	}
	return f, err
}

// copyFile copies and syncs a file, unless it is copied already or does not exist.
func (m *Move) copyFile(name string) error {
	if _, done := m.files[name]; done {
		return nil
	}
	from, err := m.log.openRead(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer from.Close()
	size, err := from.Size()
	if err != nil {
		return err
	}
	if err := m.remove(name); err != nil {
		return err
	}
	to, err := m.open(name)
	if err != nil {
		return err
	}
	buf := m.log.handles.chunks.get()
	defer m.log.handles.chunks.put(buf)
	for at := int64(0); at < size && err == nil; {
		var n int
		if n, err = from.ReadAt(buf.b[:min(int64(len(buf.b)), size-at)], at); n == 0 {
			err = noEOF(err)
			break
		}
		_, err = to.WriteAt(buf.b[:n], at)
		at += int64(n)
	}
	if err == nil {
		err = to.Sync()
	}
	if err == nil {
		m.files[name] = struct{}{}
	}
	return errors.Join(err, to.Close())
}

// Finish copies the rest while appends and syncs wait, and switches the log to the new directory. Once the copy is
// durable it calls promote, which must durably give that directory its final name, retire the old one, and return the
// name. committer then serves the log, which keeps its HandleCache. After an error, the log stays where it was.
func (m *Move) Finish(ctx context.Context, committer Committer, promote func() (dir string, err error)) error {
	m.rate, m.source, m.target, m.followed = nil, nil, nil, nil
	l := m.log
	defer l.keepFileLimit()
	l.files.Lock()
	defer l.files.Unlock()
	l.stopRebuild()
	l.pauseSyncs()
	defer l.resumeSyncs()
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.leaveCommitLog(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	list, err := m.complete(ctx)
	if err != nil {
		return fmt.Errorf("copying the end of log %s to %s: %w", l.Dir(), m.dir, err)
	}
	dir, err := l.renameWith(promote)
	if err != nil {
		list.active().retire()
		return fmt.Errorf("moving log %s: %w", l.Dir(), err)
	}
	m.switchOver(dir, list, committer)
	return nil
}

// complete finishes and syncs the copy, and returns its segments. Log.mu must be held, and no sync may be running.
func (m *Move) complete(ctx context.Context) (segments, error) {
	l := m.log
	if active := l.list.Load().active(); active.size.Load() > 0 {
		// The roll writes the indexes to files that can be copied, and the copy gets an empty active segment.
		if _, err := l.roll(active); err != nil && !errors.Is(err, ErrNoSpace) { // a full disk is a reason to move
			return nil, err
		}
	}
	old := *l.list.Load()
	if _, err := m.pass(ctx, old); err != nil {
		return nil, err
	}
	entries, err := l.fs.List(l.Dir())
	if err == nil {
		err = m.copyKept(ctx, entries) // a truncation may have added one since Copy began
	}
	if err != nil {
		return nil, err
	}
	for _, offset := range l.snapshots.offsets {
		err := errors.Join(m.copyFile(fileName(offset, snapshotExt)), m.copyFile(fileName(offset, batchesExt)))
		if err != nil {
			return nil, err
		}
	}
	if err := errors.Join(m.writeEpochs(), m.copyFile(rebuildMark), m.copyFile(LossFile), m.writeTierMark()); err != nil {
		return nil, err
	}
	base := old.active().base
	if old.active().size.Load() > 0 { // not rolled
		base = l.EndOffset()
	}
	active, err := m.open(fileName(base, logExt))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(l.preallocate(active), l.fs.SyncDir(m.dir)); err != nil {
		return nil, errors.Join(err, active.Close())
	}
	return m.segments(old, base, active), nil
}

func (m *Move) writeEpochs() error {
	if err := m.remove(epochFile); err != nil {
		return err
	}
	f, err := m.open(epochFile)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(m.log.epochs().encode(), 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// segments returns the segments of the copy, as after a clean stop. The last is empty, begins at base, and has the file
// active. If the old log could not roll, the indexes of its last segment are rebuilt on first use.
func (m *Move) segments(old segments, base int64, active vfs.File) segments {
	list := make(segments, len(old), len(old)+1)
	for i, s := range old {
		n := newSegment(m.log, s.base)
		n.size.Store(s.size.Load())
		n.firstOpen.Store(s.firstOpen.Load())
		n.txnCheckDue.Store(s.txnCheckDue.Load())
		n.recovered, n.inherited = s.recovered, s.inherited
		n.knownSince = s.knownSince
		n.firstAppended.Store(s.firstAppended.Load())
		list[i] = n
	}
	last := list.active()
	last.writer.created = old.active().writer.created
	if last.base != base {
		last = newSegment(m.log, base)
		last.firstOpen.Store(m.log.firstOpen.Load())
		list = append(list, last)
	}
	last.pin(active)
	last.proven.Store(last.base)
	return list
}

// switchOver makes the durable copy the log. Log.mu must be held, and no sync may be running.
func (m *Move) switchOver(dir string, list segments, committer Committer) {
	l := m.log
	old := *l.list.Load()
	for _, s := range old {
		s.loadMu.Lock()
		s.discarded = true
		s.loadMu.Unlock()
	}
	l.dir.Store(&dir)
	f := &l.flush
	f.Lock()
	f.pending, f.covered, f.dir, f.parent, f.dirty = nil, 0, false, false, false
	f.source = newSource(l, committer)
	l.disk.Store(committer.disk())
	// What was appended while Finish synced is not visible yet, and the old committer may ask for it too late.
	f.refused = f.refused || l.end.offset.Load() != l.synced.Load()
	f.Unlock()
	l.attach(committer.CommitLog)
	l.setSegments(list)
	l.end.store(logPosition{offset: l.end.load().offset, segment: list.active().base})
	for _, s := range old {
		s.retire()
	}
	l.discards = discards{}
	l.snapshots.offsets = slices.DeleteFunc(l.snapshots.offsets, func(offset int64) bool {
		_, ok := m.files[fileName(offset, snapshotExt)]
		return !ok
	})
}
