package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// ErrOtherBatches reports a patch whose batches differ from the damaged ones, as when replicas are compacted
// differently.
var ErrOtherBatches = errors.New("the batches are not those that were damaged")

// Patch overwrites damage with another replica's committed batches for the same offsets, and syncs them. They must fill
// the damaged bytes exactly, so no other byte changes, and a crash at any point loses nothing that was intact. They may
// still have trimmed records that this log has erased. The errors include ErrOtherBatches and ErrSegmentChanged.
func (l *Log) Patch(d Damage, batches []byte) error {
	s := d.Segment.segment
	l.files.Lock() // excludes truncation, compaction, retention and the end of a move
	defer l.files.Unlock()
	if err := l.writable(); err != nil {
		return err
	}
	list := *l.list.Load()
	if !slices.Contains(list, s) {
		return ErrSegmentChanged
	}
	if int64(len(batches)) != d.End-d.Pos {
		batches = withoutTrimmed(batches, l.StartOffset())
	}
	if int64(len(batches)) != d.End-d.Pos {
		return fmt.Errorf("%w: they have %d bytes instead of %d", ErrOtherBatches, len(batches), d.End-d.Pos)
	}
	path := s.path(logExt)
	info, err := l.fs.Stat(path)
	if err != nil {
		return err
	}
	file, err := l.fs.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	stored := make([]byte, len(batches))
	_, _ = file.ReadAt(stored, d.Pos) // what cannot be read stays zero, and is no evidence
	if err := l.checkPatch(&d, stored, batches); err != nil {
		return fmt.Errorf("%w: %w", ErrOtherBatches, err)
	}
	if bytes.Equal(stored, batches) {
		s.vouchFor(d.Pos)
	}
	if _, err = file.WriteAt(batches, d.Pos); err == nil {
		err = file.Sync()
	}
	s.lastSearch.set(0, entryPosition{})
	s.patches.Add(1)
	if setter, ok := l.fs.(vfs.ModTimeSetter); ok && err == nil && s != list.active() {
		_ = setter.SetModTime(path, info.ModTime()) // a failure only delays the retention of records without timestamps
	}
	return err
}

// withoutTrimmed returns batches as DropTrimmed would leave them. It returns them unchanged if they cannot be read.
func withoutTrimmed(batches []byte, start int64) []byte {
	var kept []byte
	for rest := batches; len(rest) > 0; {
		if batch.Verify(rest) != nil {
			return batches
		}
		e := entryAt(rest, 0)
		if e.LastOffset >= start-1 {
			b, _, err := batch.CutBelow(rest[:e.Size], start)
			if err != nil {
				return batches
			}
			kept = append(kept, b...)
		}
		rest = rest[e.Size:]
	}
	return kept
}

// checkPatch fails unless batches are provably what stored held before the damage. Uncompacted batches are, because no
// other batches of that size have these offsets. A compacted batch must share its checksum or its records with the
// stored bytes, because replicas can keep different records of equal size. Records below the log start do not count.
func (l *Log) checkPatch(d *Damage, stored, batches []byte) error {
	complete, alike, next, compacted := true, true, d.First, l.cfg.Load().Compacted
	start := l.StartOffset()
	for len(batches) > 0 {
		e, err := batch.ReadEntry(batches)
		if err == nil {
			err = batch.Verify(batches)
		}
		if err != nil {
			return err
		}
		if e.BaseOffset < next || e.LastOffset >= d.Next {
			return fmt.Errorf("offsets %d to %d are not within %d to %d", e.BaseOffset, e.LastOffset, next, d.Next-1)
		}
		same := func(from, to int) bool { return bytes.Equal(batches[from:to], stored[from:to]) }
		if e.Magic == 2 {
			epoch, known := l.epochs().at(e.BaseOffset)
			if known && epoch != e.LeaderEpoch && !same(batch.LeaderEpochPos, batch.MagicPos) {
				return fmt.Errorf("offset %d has leader epoch %d instead of %d", e.BaseOffset, e.LeaderEpoch, epoch)
			}
			h, _ := batch.ReadHeader(batches) // ReadEntry has checked it
			whole := e.BaseOffset == next && h.Count == h.LastDelta+1
			trimmed := !compacted && e.BaseOffset < start && int64(h.Count) > e.LastOffset-start
			complete = complete && (whole || trimmed)
			alike = alike && (same(batch.CRCPos, batch.AttributesPos) || same(batch.AttributesPos, e.Size))
		} else { // the header of a compressed set does not show its first offset
			complete = complete && (e.Codec == batch.None && e.BaseOffset == next || e.Codec != batch.None && !compacted)
			alike = alike && (same(batch.OverheadSize, batch.MagicPos) || same(batch.MagicPos, e.Size))
		}
		batches, stored, next = batches[e.Size:], stored[e.Size:], e.LastOffset+1
	}
	if !alike && (!complete || next != d.Next) {
		return errors.New("compaction has changed them")
	}
	return nil
}

// vouchFor records that another replica has the same batch at pos. Scrub then believes the batch, even if the leader
// epochs or the index contradict it. Log.files must be held.
func (s *segment) vouchFor(pos int64) {
	if earlier := s.vouched.Load(); earlier == nil {
		s.vouched.Store(&[]int64{pos})
	} else if !slices.Contains(*earlier, pos) {
		s.vouched.Store(new(append([]int64{pos}, *earlier...)))
	}
}

func (s *segment) vouchedFor(pos int64) bool {
	positions := s.vouched.Load()
	return positions != nil && slices.Contains(*positions, pos)
}
