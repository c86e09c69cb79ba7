package log

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// LossFile is the file in a log's directory that lists its losses. Deleting it while the log is closed accepts them.
const LossFile = "gregor-missing-offsets"

// UnknownEnd is the To of a Loss whose extent is unknown. Any number of records may be missing, or none.
const UnknownEnd = -1

const (
	maxLossFile = 16 << 20
	lossLine    = "%d %d %d %d %q\n" // frozen: this is on disk
	unrecorded  = -1                 // frozen: the size of Loss.file if the records may never have existed
)

// Loss says that a log lacks the records from offset From up to, but not including, To.
type Loss struct {
	From, To int64
	// Reason says what was found, such as "00000000000000000100.log is gone".
	Reason string
	// Undecided says that a transaction may have ended among these offsets. Once the loss is accepted, its records may
	// count as committed although it was aborted, unless the log starts at To or above. Open sets it.
	Undecided bool

	// file, if not zero, is a segment that ends the loss when it is put back, even if compaction has left gaps in it.
	file segmentFile
}

// String names the offsets and the reason.
func (m Loss) String() string {
	if m.To == UnknownEnd {
		return fmt.Sprintf("offsets from %d on may be missing (%s)", m.From, m.Reason)
	}
	return fmt.Sprintf("offsets %d to %d are missing (%s)", m.From, m.To-1, m.Reason)
}

// DescribeLosses describes losses, sorted by offset, in one line. It merges adjacent ones.
func DescribeLosses(all []Loss) string {
	var texts []string
	for len(all) > 0 {
		run, n := all[0], 1
		for ; n < len(all) && all[n].From <= run.To && all[n].To != UnknownEnd; n++ {
			run.To = max(run.To, all[n].To)
		}
		if n > 1 {
			run.Reason += fmt.Sprintf(", and %d more", n-1)
		}
		texts, all = append(texts, run.String()), all[n:]
	}
	return strings.Join(texts, ", ")
}

// contains reports whether m covers all of other.
func (m Loss) contains(other Loss) bool {
	return m.From <= other.From && other.To <= m.To && (m.To == UnknownEnd) == (other.To == UnknownEnd)
}

// Losses returns what the log is known to lack, by ascending offset. The caller must not change the slice. A loss
// lasts until AcceptLosses, until Open finds its records again, or until the segments around it are deleted.
func (l *Log) Losses() []Loss {
	if losses := l.damage.losses.Load(); losses != nil {
		return *losses
	}
	return nil
}

// HasCertainLoss reports whether one of Losses is more than a gap that compaction might have left.
func (l *Log) HasCertainLoss() bool {
	return slices.ContainsFunc(l.Losses(), func(m Loss) bool { return m.file.size != unrecorded })
}

// LostOnlyNewest reports whether fetching from the log end restores all Losses. It does not if a checkpointed segment
// has changed, because that may be an old copy with records that were truncated since.
func (l *Log) LostOnlyNewest() bool {
	return !slices.ContainsFunc(l.Losses(), func(m Loss) bool {
		return m.From < l.EndOffset() || m.file != segmentFile{}
	})
}

// ReportLoss durably adds to Losses, and logs what it adds.
func (l *Log) ReportLoss(losses ...Loss) error {
	l.files.Lock()
	defer l.files.Unlock()
	added := slices.DeleteFunc(slices.Clone(losses), func(m Loss) bool {
		return slices.ContainsFunc(l.Losses(), func(known Loss) bool { return known.contains(m) })
	})
	l.logLosses(added)
	all := slices.Concat(l.Losses(), added)
	slices.SortStableFunc(all, func(a, b Loss) int { return cmp.Compare(a.From, b.From) })
	return l.storeLosses(all)
}

// AcceptLosses durably empties Losses.
func (l *Log) AcceptLosses() error {
	l.files.Lock()
	defer l.files.Unlock()
	return l.storeLosses(nil)
}

// EndLossesBelow durably takes the offsets below end out of Losses, after a Rebuild has brought their records back.
func (l *Log) EndLossesBelow(end int64) error {
	l.files.Lock()
	defer l.files.Unlock()
	var left []Loss
	for _, m := range l.Losses() {
		if m.From < end {
			m.From, m.file = end, segmentFile{}
		}
		if m.To == UnknownEnd || m.To > end {
			left = append(left, m)
		}
	}
	return l.storeLosses(left)
}

// expireLosses drops the losses below start, whose records would be deleted by now. Log.files must be held.
func (l *Log) expireLosses(start int64) error {
	var left []Loss
	for _, m := range l.Losses() {
		if m.To == UnknownEnd || m.To > start {
			left = append(left, m)
		} else {
			l.logger.Info("the log start has passed missing offsets", "dir", l.Dir(), "from", m.From, "to", m.To-1)
		}
	}
	return l.storeLosses(left)
}

func (l *Log) logLosses(all []Loss) {
	if len(all) == 0 {
		return
	}
	l.logger.Error("log lacks records; unless another replica has them, stop the broker and put the files back, or "+
		"accept the loss with gregor repair", "dir", l.Dir(), "loss", DescribeLosses(all))
}

// storeLosses durably replaces Losses. Log.files must be held.
func (l *Log) storeLosses(all []Loss) (err error) {
	if slices.Equal(all, l.Losses()) {
		return nil
	}
	path := filepath.Join(l.Dir(), LossFile)
	if len(all) > 0 {
		err = atomicfile.Replace(l.fs, path, encodeLosses(all))
	} else {
		err = l.removeIfExists(path)
	}
	if err == nil {
		err = l.fs.SyncDir(l.Dir())
	}
	if err != nil {
		return fmt.Errorf("recording the missing offsets of %s: %w", l.Dir(), err)
	}
	l.damage.losses.Store(&all)
	if !slices.ContainsFunc(all, func(m Loss) bool { return m.Undecided }) {
		l.damage.undecided.Store(math.MaxInt64)
	}
	return nil
}

// readLosses loads LossFile into Losses.
func (l *Log) readLosses() error {
	b, err := vfs.ReadFile(l.fs, filepath.Join(l.Dir(), LossFile), maxLossFile)
	if err != nil {
		return err
	}
	all := decodeLosses(string(b))
	l.damage.losses.Store(&all)
	return nil
}

// encodeLosses returns a line for each loss, and one with their checksum.
func encodeLosses(all []Loss) (b []byte) {
	for _, m := range all {
		b = fmt.Appendf(b, lossLine, m.From, m.To, m.file.base, m.file.size, m.Reason)
	}
	return fmt.Appendf(b, "%08x\n", crc32.ChecksumIEEE(b))
}

// decodeLosses reverses encodeLosses. A damaged list still shows that something was lost.
func decodeLosses(text string) (all []Loss) {
	for line := range strings.Lines(text) {
		var m Loss
		if _, err := fmt.Sscanf(line, lossLine, &m.From, &m.To, &m.file.base, &m.file.size, &m.Reason); err == nil {
			all = append(all, m)
		}
	}
	if string(encodeLosses(all)) != text {
		return []Loss{{To: UnknownEnd, Reason: LossFile + " is damaged"}}
	}
	return all
}

// overlaps reports whether m is known to include an offset in [from, to).
func (m Loss) overlaps(from, to int64) bool { return max(m.From, from) < min(m.To, to) }

// FirstMissing returns the first offset at or above from that is known to be in one of Losses, or math.MaxInt64. It is
// below StartOffset if the oldest segments are missing.
//
// Fetch skips such offsets, but their files may still be put back. A caller that reads each offset only once, or
// deletes what it has read, must therefore stop there.
func (l *Log) FirstMissing(from int64) int64 {
	for _, m := range l.Losses() {
		if m.overlaps(from, math.MaxInt64) {
			return max(m.From, from)
		}
	}
	return math.MaxInt64
}

// CheckComplete returns an error that names the losses if FirstMissing(from) is below to.
func (l *Log) CheckComplete(from, to int64) error {
	within := slices.DeleteFunc(slices.Clone(l.Losses()), func(m Loss) bool { return !m.overlaps(from, to) })
	if len(within) == 0 {
		return nil
	}
	return fmt.Errorf("%s; put the files back, or accept the loss with gregor repair", DescribeLosses(within))
}
