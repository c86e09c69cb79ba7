package logdir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log"
	"gregor/log/vfs"
)

// ErrNeedsStart ends the error of a log that was opened again, and has a loss that only a start can act on.
var ErrNeedsStart = errors.New("restart the broker")

// A full disk, a lack of file handles or a missing permission can stop a change of several files halfway, or fail a
// sync. The log is then offline, and its files are as a crash would leave them, so opening it again puts them in order.

// reopenInterval is the pause between two attempts while logs or directories wait.
const reopenInterval = time.Second

// reopening says how a log is opened again.
type reopening struct {
	options log.Options
	// cut removes the records from keep on. After a failed sync the page cache still has them, and a second sync
	// succeeds without writing them.
	cut bool
	// keep is the offset below which records may count as committed. With FlushMessages above 1 it can be above the
	// recovery point. The records in between are written again and checked.
	keep    int64
	rewrite bool
}

// mayOpenLater reports whether the reason why a log did not open may pass.
func mayOpenLater(err error) bool {
	return osfile.Transient(err) || errors.Is(err, errBrokenLink) || errors.Is(err, syscall.EROFS)
}

// awaitsRoom reports whether p is to be opened again.
func (p *Partition) awaitsRoom() bool {
	l := p.Log()
	return p.retry != nil || l != nil && osfile.Transient(l.Err())
}

// awaitingRoom returns the partitions that are to be opened again, by directory.
func (s *Set) awaitingRoom() map[*Dir][]TopicPartition {
	waiting := map[*Dir][]TopicPartition{}
	for _, d := range s.live() {
		d.mu.RLock()
		for tp, p := range d.mu.partitions {
			if p.awaitsRoom() {
				waiting[d] = append(waiting[d], tp)
			}
		}
		d.mu.RUnlock()
	}
	return waiting
}

// scheduleReopen has reopenLogs run soon. It does not block.
func (s *Set) scheduleReopen() {
	if !s.reopenDue.Swap(true) {
		time.AfterFunc(reopenInterval, s.reopenLogs)
	}
}

func (s *Set) scheduleIfWaiting() {
	if len(s.awaitingRoom()) > 0 || slices.ContainsFunc(s.all(), (*member).awaitsOpening) {
		s.scheduleReopen()
	}
}

// reopenLogs opens the directories that can be used now, and the logs whose directories can be written to. Until then
// an offline log is left as it is, to be read.
func (s *Set) reopenLogs() {
	reopened := s.openLateDirs()
	s.moves.changing.Lock() // Close waits for this lock
	defer s.moves.changing.Unlock()
	if s.moves.stopping.Load() {
		return
	}
	s.reopenDue.Store(false)
	for d, waiting := range s.awaitingRoom() {
		if d.hasRoom() {
			s.endMoves(waiting)
			reopened = s.reopenIn(d, waiting) || reopened
		}
	}
	if reopened {
		s.opts.Offline()
	}
	s.scheduleIfWaiting()
}

// reopenIn reports whether any of the partitions has a new log.
func (s *Set) reopenIn(d *Dir, waiting []TopicPartition) (reopened bool) {
	s.placing.Lock() // a Create that fails deletes what it has made
	defer s.placing.Unlock()
	for _, tp := range waiting {
		if p, ok := d.Get(tp); ok && !s.moves.stopping.Load() && p.MissingRecords() == 0 && d.copyMayFit(p) {
			reopened = d.reopen(p) || reopened
		}
	}
	return reopened
}

// copyMayFit reports false while the disk lacks room for the copy at which the recovery of p has failed. Each attempt
// would read the log's tail again, and fill the disk under the other logs.
func (d *Dir) copyMayFit(p *Partition) bool {
	needed, ok := errors.AsType[*log.NoRoomError](p.err)
	if !ok {
		return true
	}
	usage, err := d.opts.FS.Usage(d.opts.Dir)
	return err != nil || usage.Free >= needed.Bytes
}

// hasRoom tries a synced write, because a quota does not show in the free space.
func (d *Dir) hasRoom() bool {
	d.checkpoints.Lock()
	d.checkpoints.unsure[recoveryPoints] = true
	d.checkpoints.Unlock()
	return d.Checkpoint() == nil
}

// reopen replaces old with a partition that has a new log, or the reason why it has none.
func (d *Dir) reopen(old *Partition) bool {
	retry := old.retry
	if retry == nil {
		retry = d.closeOffline(old)
	}
	together := &gate{dir: d}
	defer together.release()
	o := retry.options
	o.Config, o.Clean, o.FastBoot = d.opts.Config(old.id.Topic), false, false
	p := &Partition{id: old.id, dir: old.dir, topicID: old.topicID, hw: o.HighWatermark, created: old.created}
	if p.topicID == [16]byte{} {
		p.topicID, _ = readTopicID(d.opts.FS, p.dir) // it may have been unreadable for the same reason as the log
	}
	o.Committer = d.committerOf(p, together)
	if retry.rewrite {
		p.err = rewriteFrom(d.opts.FS, p.dir, o.RecoveryPoint)
	}
	if p.err == nil {
		d.open(p, o)
		d.settle(p)
	}
	if l := p.Log(); l != nil {
		if missing := p.MissingRecords(); missing > 0 { // only a start can keep such a replica from being elected
			p.err = fmt.Errorf("log %s lacks %d committed records; %w", p.dir, missing, ErrNeedsStart)
		} else if len(l.Losses()) > 0 && o.Replicated && d.opts.Replicated(p.id) {
			p.err = fmt.Errorf("log %s: %s; %w", p.dir, log.DescribeLosses(l.Losses()), ErrNeedsStart)
		} else if retry.rewrite && l.EndOffset() < retry.keep { // only a start begins a new leader epoch
			p.err = fmt.Errorf("log %s has lost %d records that were acknowledged without a sync; %w",
				p.dir, retry.keep-l.EndOffset(), ErrNeedsStart)
		} else if retry.cut {
			p.err = l.TruncateTo(max(retry.keep, l.LocalStart()))
		}
		if p.err != nil {
			l.Abandon()
			p.store = nil
		}
	}
	switch {
	case p.err == nil:
		d.opts.Logger.Info("offline log is open again", "dir", p.dir)
	case mayOpenLater(p.err):
		p.retry = retry
	default:
		d.opts.Logger.Error("partition is offline: its log cannot be opened", "dir", p.dir, "error", p.err)
	}
	d.enlist(p)
	d.Touch()
	return p.err == nil
}

// closeOffline closes the log of p and returns how to open it at the same offsets.
func (d *Dir) closeOffline(p *Partition) *reopening {
	l := p.Log()
	l.Abandon()
	o := d.logOptions(p, nil)
	o.RecoveryPoint, o.LogStart, o.CleanBelow = l.RecoveryPoint(), p.startToCheckpoint(), l.CleanBelow()
	// Options.Replicated may not know partitions that were created later. A leader lifts the limit if it is alone.
	o.Replicated, o.HighWatermark, o.Link = d.opts.Replicated != nil, l.HighWatermark(), checkLink
	keep := max(l.DurableEnd(), l.RecoveryPoint())
	return &reopening{
		options: o, keep: keep, cut: l.EndOffset() > keep,
		rewrite: keep > max(l.RecoveryPoint(), l.LocalStart()),
	}
}

// rewriteFrom writes the files of the segments with offsets from the given one on to the disk again, and syncs them.
//
// After a failed sync the kernel takes the pages for written, so another sync alone would prove nothing. The pages may
// also have been dropped; the recovery that follows finds that by the checksums.
func rewriteFrom(fsys vfs.FS, dir string, offset int64) error {
	entries, err := fsys.List(dir)
	if err != nil {
		return err
	}
	var first int64
	for _, e := range entries {
		if base, ok := baseOffset(e.Name()); ok && base <= offset && filepath.Ext(e.Name()) == ".log" {
			first = max(first, base)
		}
	}
	buf := make([]byte, 1<<20)
	for _, e := range entries {
		if base, ok := baseOffset(e.Name()); ok && base >= first {
			if err := rewrite(fsys, filepath.Join(dir, e.Name()), buf); err != nil {
				return fmt.Errorf("writing the unsynced part of %s again: %w", dir, err)
			}
		}
	}
	return fsys.SyncDir(dir)
}

// baseOffset returns the offset in the name of a segment's file.
func baseOffset(name string) (int64, bool) {
	digits, _, _ := strings.Cut(name, ".")
	base, err := strconv.ParseInt(digits, 10, 64)
	return base, err == nil && isPartitionFile(name)
}

func rewrite(fsys vfs.FS, path string, buf []byte) (err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for pos := int64(0); ; {
		n, err := f.ReadAt(buf, pos)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return f.Sync()
		}
		if _, err := f.WriteAt(buf[:n], pos); err != nil {
			return err
		}
		pos += int64(n)
	}
}
