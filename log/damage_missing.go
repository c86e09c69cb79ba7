package log

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/skipped"
	"gregor/log/vfs"
)

// uncovered returns the parts of m that no segment covers. It reads the batches and does not rely on file names,
// because a copy from another replica may have rolled at other offsets.
func (r *recovery) uncovered(m Loss) (parts []Loss, err error) {
	above, _ := slices.BinarySearch(r.inv.bases, m.From+1)
	for _, base := range r.inv.bases[max(above-1, 0):] {
		if base >= m.To || m.From >= m.To {
			break
		}
		end, err := r.cachedFileEnd(base)
		if err != nil {
			return nil, err
		}
		if end.pos == 0 || end.pos == fillerSize && base == m.To-1 {
			continue
		}
		if base > m.From {
			part := m
			part.To = base
			parts = append(parts, part)
		}
		m.From = max(m.From, end.offset)
	}
	if m.From < m.To {
		parts = append(parts, m)
	}
	return parts, nil
}

// cachedFileEnd is fileEnd with the last result cached, because adjacent missing segments ask about the same file.
func (r *recovery) cachedFileEnd(base int64) (_ logPosition, err error) {
	if r.lastFileEnd.segment != base || r.lastFileEnd.pos == 0 {
		r.lastFileEnd, err = r.fileEnd(base)
	}
	return r.lastFileEnd, err
}

// knownLosses returns Losses, and those in Options.Contents that an outdated or damaged LossFile lacks. If the operator
// has removed LossFile, all losses are accepted.
func (r *recovery) knownLosses() []Loss {
	if len(r.Losses()) == 0 {
		return nil
	}
	recorded, _ := decodeContents(r.contents) // checkContents reports an error
	all := slices.Clone(r.Losses())
	for _, m := range recorded.losses {
		if !slices.ContainsFunc(r.Losses(), func(known Loss) bool { return known.contains(m) || m.contains(known) }) {
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b Loss) int { return cmp.Compare(a.From, b.From) })
	return all
}

// reviewLosses drops the losses whose records have been put back, and logs the others.
func (r *recovery) reviewLosses() error {
	if err := r.removeFillers(); err != nil {
		return err
	}
	var left []Loss
	for _, m := range r.knownLosses() {
		parts, err := r.stillMissing(m)
		if err != nil {
			return err
		}
		if !slices.Equal(parts, []Loss{m}) {
			r.logger.Info("missing records are back", "dir", r.Dir(), "from", m.From)
			r.storedEpochs = nil // the leader epochs of these records may have been dropped
		}
		left = append(left, parts...)
	}
	r.logLosses(left)
	return r.storeLosses(left)
}

func (r *recovery) stillMissing(m Loss) ([]Loss, error) {
	next, _ := slices.BinarySearch(r.inv.bases, m.file.base+1)
	hidden := next < len(r.inv.bases) && r.inv.bases[next] < m.From // by a segment that was split from the file
	if m.file.size > 0 && !hidden {
		if size, err := r.fileSize(m.file.base); err != nil || size == m.file.size {
			return nil, err
		}
	}
	if m.To == UnknownEnd {
		return []Loss{m}, nil
	}
	return r.uncovered(m)
}

// allowForLostEnd lowers the recovery point of a log that is known to have lost the records before it.
func (r *recovery) allowForLostEnd() error {
	if len(r.inv.bases) == 0 || !r.lostUpTo(r.recoveryPoint) {
		return nil
	}
	end, err := r.fileEnd(slices.Max(r.inv.bases))
	r.recoveryPoint = min(r.recoveryPoint, end.offset)
	return err
}

// lostUpTo reports whether a known loss explains a gap just below base.
func (r *recovery) lostUpTo(base int64) bool {
	return slices.ContainsFunc(r.Losses(), func(m Loss) bool { return m.From <= base && base <= m.To })
}

// formerEnd returns the log end offset before the losses, given the current one.
func (l *Log) formerEnd(end int64) int64 {
	for _, m := range l.Losses() {
		end = max(end, m.To)
	}
	return end
}

// fillerSize is the size of a segment that has only an empty batch.
const fillerSize = batch.HeaderSize

// guardMissingRecords is the last step of Open that deals with damage. It keeps missing records from turning into wrong
// ones: an aborted transaction that counts as committed, segments deleted for a wrong log start, or offsets used twice.
func (r *recovery) guardMissingRecords() error {
	if err := r.holdUndecided(); err != nil {
		return err
	}
	if err := r.keepBelowStart(); err != nil || r.replicated {
		return err
	}
	return r.SkipLostEnd()
}

// SkipLostEnd continues a log above the offsets that it has lost at its end, so that no other record gets them. It
// appends a filler: an empty batch at the last lost offset, which moves consumers to the new end. The filler has its
// own segment, so the lost files can be put back. Open calls SkipLostEnd unless the log is a replica, which can usually
// fetch the records. The caller must prevent concurrent appends.
func (l *Log) SkipLostEnd() error {
	end := l.formerEnd(l.EndOffset())
	if end == l.EndOffset() {
		return nil
	}
	if err := l.writeFiller(end - 1); err != nil {
		return err
	}
	return l.Flush()
}

func (l *Log) writeFiller(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if active := l.list.Load().active(); active.base < offset {
		if _, err := l.rollAt(active, offset); err != nil {
			return err
		}
	}
	epoch, _ := l.LatestEpoch()
	filler := skipped.Filler(0, 0, epoch) // write assigns the offset
	h, err := batch.ReadHeader(filler)
	if err != nil {
		return err
	}
	if _, err := l.write(filler, &h, l.now().UnixMilli(), nil, appendMode{}); err != nil {
		return err
	}
	_, err = l.roll(l.list.Load().active())
	return err
}

// removeFillers removes each filler whose offset the previous segment has again, because its file was put back.
func (r *recovery) removeFillers() error {
	for i := len(r.inv.bases) - 2; i > 0; i-- {
		base := r.inv.bases[i]
		if r.inv.bases[i+1] != base+1 {
			continue
		}
		size, err := r.fileSize(base)
		if err != nil {
			return err
		}
		if size != fillerSize {
			continue
		}
		before, err := r.fileEnd(r.inv.bases[i-1])
		if err != nil {
			return err
		}
		if before.offset != base+1 {
			continue
		}
		r.removeSnapshotsFrom(base) // they lack the batches that were put back
		if err := errors.Join(r.fs.SyncDir(r.Dir()), r.removeSynced(segments{newSegment(r.Log, base)})); err != nil {
			return err
		}
		r.inv.bases = slices.Delete(r.inv.bases, i, i+1)
	}
	return nil
}

func (r *recovery) removeSnapshotsFrom(offset int64) {
	first, _ := slices.BinarySearch(r.inv.snapshots, offset)
	for _, at := range r.inv.snapshots[first:] {
		r.removeSnapshot(at, nil)
	}
	r.inv.snapshots = r.inv.snapshots[:first]
}

// holdUndecided keeps the last stable offset below the transactions whose markers may be among the missing offsets.
// Their records would otherwise count as committed, even if they were aborted. A replica only sets Loss.Undecided,
// because it is repaired before it serves.
func (r *recovery) holdUndecided() error {
	if len(r.Losses()) == 0 || r.replicated && !r.hadTransactions() {
		return nil
	}
	losses := slices.Clone(r.Losses())
	for i, m := range losses {
		if oldest := m.From <= r.StartOffset() && !r.hasRemoteOnly(); oldest || m.To == UnknownEnd {
			continue
		}
		if i > 0 && m.From <= losses[i-1].To {
			losses[i].Undecided = losses[i-1].Undecided
			continue
		}
		first, open, err := r.firstOpenAt(m.From)
		if _, damaged := errors.AsType[*CorruptError](err); damaged {
			first, open = r.StartOffset(), r.hadTransactions()
		} else if err != nil {
			return err
		}
		losses[i].Undecided = open
		if open && !r.replicated && first < r.damage.undecided.Load() {
			note := fmt.Sprintf("; a transaction may have ended there, so read_committed consumers do not get offsets "+
				"from %d on", first)
			losses[i].Reason = strings.TrimSuffix(m.Reason, note) + note
			r.damage.undecided.Store(first)
		}
	}
	r.damage.losses.Store(&losses)
	return nil
}

// firstOpenRemotely returns the lowest offset at which a transaction may be open in a log that has lost its oldest
// local segments, from offset on. The remote store may have its records, but not its marker.
func (r *recovery) firstOpenRemotely(offset int64) int64 {
	if mark := r.tierMark.Load(); mark != nil {
		for _, first := range mark.open.first {
			offset = min(offset, first)
		}
	}
	return max(offset, r.StartOffset())
}

// firstOpenAt returns the first offset of the oldest transaction that the batches below offset leave open.
func (r *recovery) firstOpenAt(offset int64) (first int64, open bool, err error) {
	before := &recovery{Log: r.Log, list: r.list[:r.list.find(offset-1)+1]}
	if len(before.list) == 0 {
		return r.firstOpenRemotely(offset), r.hasRemoteOnly(), nil
	}
	state, now := producer.New(math.MaxInt64), r.now().UnixMilli()
	from, err := r.stateBefore(state, before.list, now)
	if err != nil {
		return 0, false, err
	}
	err = before.entries(from, func(scan *scanner, file vfs.File) (bool, error) {
		if e := &scan.entry; e.Magic < 2 || e.BaseOffset < from || e.BaseOffset >= offset {
			return true, nil
		}
		_, err := r.replay(state, scan, file, now)
		return err == nil, err
	})
	state.SetHighWatermark(offset)
	first, open = state.FirstOpenOffset()
	return first, open, err
}
