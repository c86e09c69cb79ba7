package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/files/osfile"
	"gregor/internal/files/textfile"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// TierDir is the subdirectory of a log that MarkTiered makes. Frozen: this is on disk.
//
// Releases without tiered storage would take the first local segment for the log start, and the other brokers would
// then delete the remote records. Those releases fail to remove a directory with this suffix, and so leave the
// partition offline and unchanged.
const TierDir = "tiered-needs-newer-gregor.cleaned"

// tierMarkFile is the tier mark in TierDir. Frozen: this is on disk.
const tierMarkFile = "start-and-epochs"

// tierMark allows the log to start below its first segment. It holds a durable copy of the state that recovery can no
// longer rebuild from the local segments. It is immutable.
type tierMark struct {
	start  int64 // a lower bound of the log start offset
	epochs epochList
	open   openTransactions
}

// encode returns the log start and the open transactions in a line, followed by a leader epoch checkpoint.
func (m *tierMark) encode() []byte {
	return fmt.Appendf(nil, "%d%s\n%s", m.start, m.open.encode(), m.epochs.encode())
}

func decodeTierMark(b []byte) (*tierMark, error) {
	text, err := textfile.Decode(b)
	if err != nil {
		return nil, err
	}
	line, rest, _ := strings.Cut(text, "\n")
	line, transactions, _ := strings.Cut(line, " ")
	start, err := strconv.ParseUint(line, 10, 63)
	if err != nil {
		return nil, fmt.Errorf("%.30q is not a log start offset", line)
	}
	epochs, err := decodeEpochs([]byte(rest))
	if err != nil {
		return nil, err
	}
	open, err := decodeOpenTransactions(transactions)
	return &tierMark{int64(start), epochs, open}, err
}

// readTierMark is called by Open for a log that has TierDir.
func (l *Log) readTierMark() error {
	path := filepath.Join(l.Dir(), TierDir, tierMarkFile)
	b, err := vfs.ReadFile(l.fs, path, maxEpochFile)
	if errors.Is(err, fs.ErrNotExist) {
		return l.fs.RemoveAll(filepath.Dir(path)) // a crash interrupted its creation or removal
	}
	if err != nil {
		return err
	}
	m, err := decodeTierMark(b)
	if err != nil {
		l.logger.Warn("the mark of a tiered log is damaged, the checkpoints are used instead", "file", path, "error", err)
		m = new(tierMark)
	}
	l.tierMark.Store(m)
	return nil
}

// MarkTiered durably notes that the log may start below its first segment. DeleteCopied does so too, but the disk may
// be full by then. It writes only if the log start or the leader epochs have changed.
func (l *Log) MarkTiered() error {
	l.files.Lock()
	defer l.files.Unlock()
	return l.updateTierMark()
}

// updateTierMark writes the mark unless it is up to date. Log.files must be held.
func (l *Log) updateTierMark() error {
	if err := l.writable(); err != nil {
		return err
	}
	start, end := l.StartOffset(), l.EndOffset()
	m := &tierMark{start: start, epochs: l.epochs().between(start, end)}
	if old := l.tierMark.Load(); old != nil {
		if old.start == m.start && slices.Equal(old.epochs, m.epochs) {
			return nil
		}
		m.open = old.open
	}
	return l.setTierMark(m)
}

func (l *Log) setTierMark(m *tierMark) error {
	if err := m.write(l.fs, l.Dir()); err != nil {
		return l.storageFailed(fmt.Errorf("marking %s as tiered: %w", l.Dir(), err))
	}
	l.tierMark.Store(m)
	return nil
}

// saveEpochsBelow ensures that the durable tier mark has the leader epochs below base. Log.files must be held.
func (l *Log) saveEpochsBelow(base int64) error {
	err := l.updateTierMark()
	start, m := l.StartOffset(), l.tierMark.Load()
	if osfile.NoSpace(err) && m != nil && slices.Equal(m.epochs.between(start, base), l.epochs().between(start, base)) {
		err = nil // only deleting frees space
	}
	if err != nil {
		return err
	}
	// A tier mark that Open found may be unsynced, if the process was killed just after writing it.
	if err := syncTierDir(l.fs, l.Dir()); err != nil {
		return l.storageFailed(err)
	}
	return nil
}

// write durably replaces the mark of the log in dir.
func (m *tierMark) write(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(filepath.Join(dir, TierDir)); err != nil {
		return err
	}
	if err := atomicfile.Replace(fsys, filepath.Join(dir, TierDir, tierMarkFile), m.encode()); err != nil {
		return err
	}
	return syncTierDir(fsys, dir)
}

func syncTierDir(fsys vfs.FS, dir string) error {
	return errors.Join(fsys.SyncDir(filepath.Join(dir, TierDir)), fsys.SyncDir(dir))
}

// UnmarkTiered makes the log an ordinary one again. It does nothing while there are records below the local start.
func (l *Log) UnmarkTiered() error {
	if l.tierMark.Load() == nil {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.writable(); err != nil || l.hasRemoteOnly() {
		return err
	}
	return l.removeTierMark()
}

// removeTierMark durably removes the mark, if there is one. Log.files must be held.
func (l *Log) removeTierMark() error {
	if l.tierMark.Swap(nil) == nil {
		return nil
	}
	return errors.Join(l.fs.RemoveAll(filepath.Join(l.Dir(), TierDir)), l.fs.SyncDir(l.Dir()))
}

// markKafkasTier writes a tier mark for a log whose oldest segments Apache Kafka has tiered and deleted. Kafka has no
// such file: it relies on the topic's setting, and keeps the leader epochs of the remote records.
func (r *recovery) markKafkasTier(logStart int64) error {
	if r.tierMark.Load() != nil || !r.cfg.Load().Tiered || len(r.storedEpochs) == 0 {
		return nil
	}
	start, base := max(logStart, r.storedEpochs[0].Start), r.list[0].base
	if start >= base {
		return nil
	}
	m := &tierMark{start: start, epochs: r.storedEpochs.between(start, base)}
	r.tierMark.Store(m)
	return m.write(r.fs, r.Dir())
}

// lowestStart returns the log start of a log that has no checkpoint.
func (r *recovery) lowestStart() int64 {
	if m := r.tierMark.Load(); m != nil {
		return min(m.start, r.list[0].base)
	}
	return r.list[0].base
}

// withRemoteEpochs prepends the tier mark's leader epochs to a list that does not reach back as far.
func (r *recovery) withRemoteEpochs(list epochList) epochList {
	if !r.hasRemoteOnly() {
		return list
	}
	all := r.tierMark.Load().epochs.between(r.StartOffset(), r.LocalStart())
	if len(all) == 0 || len(list) > 0 && list[0].Start <= all[0].Start {
		return list
	}
	for _, e := range list {
		all, _ = all.assign(e.Epoch, e.Start)
	}
	return all
}

// between returns the epochs of the offsets in [from, to).
func (list epochList) between(from, to int64) epochList {
	return list.truncateStart(from).truncateEnd(to)
}

// writeTierMark gives the copy the mark of the log, or removes the one that an earlier attempt wrote.
func (m *Move) writeTierMark() error {
	if mark := m.log.tierMark.Load(); mark != nil {
		return mark.write(m.log.fs, m.dir)
	}
	return m.log.fs.RemoveAll(filepath.Join(m.dir, TierDir))
}
