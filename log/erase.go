package log

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/vfs"
)

// This file and erase_trim.go take deleted records out of segments that stay. See docs/design/deletion.md.

// minPurgePause is the least time between two cleans for expired tombstones, which a replica may keep from going.
const minPurgePause = time.Minute

// cleaning is what the cleans of a log share.
type cleaning struct {
	// running is held by Clean and DropTrimmed, whose files have the same names. It is above Log.files.
	running sync.Mutex
	// purgeDue makes the last sealed segment count as dirty, so that a clean removes the expired tombstones.
	purgeDue atomic.Bool
	// purgeAfterMs is the time before which purgeDue is not set again.
	purgeAfterMs atomic.Int64
	// trimmedBelow is the value of Log.TrimmedBelow.
	trimmedBelow atomic.Int64
}

// Roll closes the active segment if it has the given base offset.
func (l *Log) Roll(base int64) error {
	defer l.keepFileLimit()
	l.mu.Lock()
	defer l.mu.Unlock()
	active := l.list.Load().active()
	if err := l.writable(); err != nil || active.base != base || active.size.Load() == 0 {
		return err
	}
	_, err := l.roll(active)
	return err
}

// Shrink releases the space that the file system has set aside beyond the end of a closed segment. It does nothing
// if base is not that of such a segment.
func (l *Log) Shrink(base int64) error {
	l.files.Lock() // nothing else changes the size of a closed segment
	defer l.files.Unlock()
	list := *l.list.Load()
	i := list.find(base)
	if err := l.writable(); err != nil || i < 0 || i == len(list)-1 || list[i].base != base {
		return err
	}
	path := list[i].path(logExt)
	info, err := l.fs.Stat(path)
	if err != nil {
		return err
	}
	file, err := l.fs.Open(path)
	if err != nil {
		return err
	}
	err = errors.Join(file.Truncate(info.Size()), file.Close())
	if setter, ok := l.fs.(vfs.ModTimeSetter); ok && err == nil {
		err = setter.SetModTime(path, info.ModTime()) // records without timestamps are as old as their file
	}
	return err
}

// newErasingCleaner returns a cleaner that compacts nothing, and only reads and replaces segments.
func (l *Log) newErasingCleaner(ctx context.Context) *cleaner {
	return &cleaner{
		Log: l, ctx: ctx, buf: make([]byte, chunkBytes), truncationsBefore: l.truncations.Load(),
		filter: compact.NewFilter(nil, compact.Rules{}, nil),
	}
}

// PrepareCompaction gives compaction work in a log that gets no records: an active segment that has reached
// segment.ms, and tombstones that have expired. Expired tombstones cause at most one compaction in lagMs.
func (l *Log) PrepareCompaction(ctx context.Context, lagMs int64) error {
	list, now := *l.list.Load(), l.now().UnixMilli()
	if active := list.active(); active.size.Load() > 0 {
		_, afterMs := l.rollLimits()
		// A first batch that is dated in the future must not hold back the erasure of other keys.
		afterMs = min(afterMs, later(active.firstAppended.Load(), lagMs))
		// The compaction of these records will also remove the tombstones that have expired by then.
		if now > afterMs && l.oldEnoughToRoll(-1) {
			return l.Roll(active.base)
		}
		return nil
	}
	if l.firstDirty(list) < list.active().base || now < l.cleaning.purgeAfterMs.Load() {
		return nil
	}
	horizon, err := l.firstDeleteHorizon(ctx, list[max(list.find(l.StartOffset()), 0):len(list)-1])
	if errors.Is(err, errSegmentGone) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && horizon <= min(l.earliestMs(), now) {
		l.cleaning.purgeAfterMs.Store(later(now, max(lagMs, minPurgePause.Milliseconds())))
		l.cleaning.purgeDue.Store(true)
	}
	return err
}

// firstDeleteHorizon returns when the first tombstone in some sealed segments expires, or math.MaxInt64. It reads each
// segment only once.
func (l *Log) firstDeleteHorizon(ctx context.Context, sealed segments) (int64, error) {
	first := int64(math.MaxInt64)
	for _, s := range sealed {
		if s.deleteHorizon.Load() == 0 {
			horizon, err := l.newErasingCleaner(ctx).readDeleteHorizon(s)
			if err != nil {
				return 0, err
			}
			s.deleteHorizon.Store(max(horizon, 1))
		}
		first = min(first, s.deleteHorizon.Load())
	}
	return first, nil
}

func (c *cleaner) readDeleteHorizon(s *segment) (int64, error) {
	first := int64(math.MaxInt64)
	var reader batch.Reader
	defer reader.Release()
	err := c.entries(s, s.base, func(b []byte) (bool, error) {
		if entryAt(b, 0).Magic < 2 {
			return true, nil
		}
		h, err := batch.ReadHeader(b)
		horizon, stamped := h.DeleteHorizon()
		if err != nil || !stamped || horizon >= first || h.Control() {
			return true, err
		}
		// A batch keeps its horizon when its tombstones are gone, so the records have to tell.
		err = reader.Reset(b, 0)
		for record := new(batch.Record); err == nil && reader.Next(record); {
			if record.Value == nil {
				first = horizon
			}
		}
		return true, cmp.Or(err, reader.Err())
	})
	return first, err
}

// eraseFromCommitLog has the commit log overwrite its copies of records that have left the log.
func (l *Log) eraseFromCommitLog() {
	if c := l.commitLog.Load(); c != nil {
		c.RequestErasure()
	}
}
