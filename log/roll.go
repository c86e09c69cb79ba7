package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"gregor/log/batch"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// rollIfDue returns the segment for batch h, whose base offset is the log end offset. Log.mu must be held.
func (l *Log) rollIfDue(h *batch.Header, now int64) (*segment, error) {
	cfg := l.cfg.Load()
	if int64(h.Size()) > cfg.SegmentBytes {
		return nil, fmt.Errorf("%w: %d bytes, segment.bytes is %d", ErrTooLarge, h.Size(), cfg.SegmentBytes)
	}
	s := l.list.Load().active()
	if e := headerEntry(h); s.rollDue(&e, now) {
		return l.roll(s)
	}
	return s, s.openForWrite()
}

// rollDue reports whether e has to go into a new segment rather than into s, the active one.
func (s *segment) rollDue(e *batch.Entry, now int64) bool {
	cfg, size := s.log.cfg.Load(), s.size.Load()
	if !s.fits(e.LastOffset) {
		return true
	}
	return size > 0 && (s.ended(cfg) || s.writer.exceeds(cfg, size, e, now))
}

// ended reports whether the active segment s must roll before any further batch.
func (s *segment) ended(cfg *Config) bool {
	return s.writer.truncated || s.indexRoom(cfg.SegmentIndexBytes) <= 0
}

// exceeds reports whether e would make a segment of size bytes too large or too old. Age is measured in record time
// from the first batch, so that copied data rolls where the original did, or by the clock if that batch has no
// timestamp. Skipped offsets always begin a segment.
func (w *segmentWriter) exceeds(cfg *Config, size int64, e *batch.Entry, now int64) bool {
	if w.firstTime > noTime {
		now = e.MaxTimestamp
	}
	return size > cfg.SegmentBytes-int64(e.Size) || now > w.rollsAfter(cfg) || skipsOffsets(e)
}

// rollsAfter returns the time after which a batch rolls the segment.
func (w *segmentWriter) rollsAfter(cfg *Config) int64 {
	age := cfg.SegmentMs - int64(w.jitter*float64(max(min(cfg.SegmentJitterMs, cfg.SegmentMs), 0)))
	if w.firstTime > noTime {
		return later(w.firstTime, age)
	}
	return later(w.created, age)
}

// rollJitter returns a fraction in [0, 1) that looks random. It follows from the names of the partition and the
// segment, so that all replicas roll at the same batch, and a restart does not move the roll.
func rollJitter(dir string, base int64) float64 {
	partition := crc32.ChecksumIEEE([]byte(filepath.Base(dir)))
	return rand.New(rand.NewPCG(uint64(partition), uint64(base))).Float64()
}

// roll seals the active segment and starts a new one at the log end. If it fails, the old segment stays active. Log.mu
// must be held.
func (l *Log) roll(old *segment) (*segment, error) { return l.rollAt(old, l.EndOffset()) }

// rollAt is roll with the base offset of the new segment, which becomes the log end.
func (l *Log) rollAt(old *segment, base int64) (*segment, error) {
	s, err := l.beginSegment(old, base)
	if err == nil && l.cfg.Load().FlushMessages > 1 {
		l.markDirty() // the sealed segment holds a descriptor until a sync, which no append may request
	}
	return s, err
}

// beginSegment is rollAt that requests no sync.
func (l *Log) beginSegment(old *segment, base int64) (*segment, error) {
	if err := old.openForWrite(); err != nil {
		return nil, err
	}
	if err := old.checkWritten(); err != nil {
		return nil, err
	}
	if err := l.sealForRoll(old, base); err != nil {
		return nil, l.storageFailed(err)
	}
	if err := l.syncMirrorForRoll(old); err != nil {
		return nil, err
	}
	if list := *l.list.Load(); l.role.follower != nil && len(list) == 1 && l.RecoveryPoint() <= old.base {
		// If a power cut kept only the second segment, recovery would take the loss of the first for retention.
		if err := l.fs.SyncDir(l.Dir()); err != nil {
			return nil, l.storageFailed(err)
		}
	}
	s, err := l.createSegment(base)
	if err != nil {
		return nil, l.storageFailed(fmt.Errorf("rolling the log: %w", err))
	}
	old.appendable.Store(false)
	// The old segment's files and then the directory are synced before records in the new segment count as durable.
	l.needSync(&segmentSync{old})
	for _, ext := range old.indexes() {
		l.needSync(&fileSync{l, old.name(ext)})
	}
	l.needSync(&fileSync{l, fileName(base, snapshotExt)})
	if l.producers.Len() > 0 || l.producers.ExpiredBelow() > 0 {
		l.needSync(&fileSync{l, fileName(base, batchesExt)})
	}
	l.setSegments(append(slices.Clip(*l.list.Load()), s))
	l.end.store(logPosition{offset: base, segment: s.base})
	return s, nil
}

// sealForRoll writes the indexes of s and the producer snapshot at its end.
func (l *Log) sealForRoll(s *segment, end int64) error {
	if l.cfg.Load().Preallocate {
		// Free the preallocated blocks beyond the end.
		if err := s.openForWrite(); err != nil {
			return err
		}
		if err := s.data.file.Truncate(s.size.Load()); err != nil {
			return fmt.Errorf("trimming %s: %w", s.path(logExt), err)
		}
	}
	s.correctFileTime()
	return errors.Join(s.seal(), l.writeSnapshot(end))
}

// createSegment creates the file of a new segment. Its records are durable only after a sync of the directory.
func (l *Log) createSegment(base int64) (*segment, error) {
	s := newSegment(l, base)
	path := s.path(logExt)
	f, err := l.fs.Create(path)
	if err != nil {
		return nil, err
	}
	if err := l.preallocate(f); err != nil {
		return nil, errors.Join(err, f.Close(), l.fs.Remove(path))
	}
	s.pin(f)
	s.proven.Store(base)
	s.firstOpen.Store(l.firstOpen.Load())
	l.needDirSync()
	return s, nil
}

func (l *Log) preallocate(f vfs.File) error {
	cfg := l.cfg.Load()
	if !cfg.Preallocate || l.Room().Available(diskroom.Addition) < cfg.SegmentBytes {
		return nil
	}
	if err := f.Preallocate(cfg.SegmentBytes); err != nil && !errors.Is(err, vfs.ErrUnsupported) {
		return fmt.Errorf("preallocating a segment: %w", err)
	}
	return nil
}
