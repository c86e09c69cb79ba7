package log

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"gregor/log/producer"
	"gregor/log/vfs"
)

// A transaction index can lack entries without looking damaged. So the entries that this process has neither written
// nor replayed are compared with the log once, on first use.

// AbortedIn returns the aborted transactions that overlap [from, to), in the order of their markers, like Kafka's
// collectAbortedTransactions. The list is complete if to is at most the last stable offset. It describes the log as it
// is now, and so not records that were read earlier; Fetch returns both together.
func (l *Log) AbortedIn(from, to int64) ([]AbortedTxn, error) {
	for {
		list := l.list.Load()
		out, err := l.abortedIn(*list, from, to)
		if err == nil || !l.changedSince(list) {
			return out, err
		}
	}
}

func (l *Log) abortedIn(list segments, from, to int64) (out []AbortedTxn, err error) {
	if from >= to {
		return nil, nil
	}
	for i := max(list.find(from), 0); i < len(list); i++ {
		s := list[i]
		if s.base >= to {
			first, err := s.openAtBase()
			if err != nil || first >= to {
				return out, err
			}
		}
		if err := l.verifyTxnIndex(list[:i+1], from); err != nil {
			return nil, err
		}
		done := false
		if out, done, err = s.abortedBetween(from, to, out); err != nil || done {
			return out, err
		}
	}
	return out, nil
}

// abortedFor returns the aborted transactions for a fetch at offset from that returns slice. As in Kafka, the end of
// the range comes from the offset index, and may lie beyond the slice.
func (l *Log) abortedFor(list segments, from int64, slice *Slice) ([]AbortedTxn, error) {
	i := max(list.find(slice.Offset), 0)
	s, end := list[i], l.EndOffset()
	if i < len(list)-1 {
		end = list[i+1].base
	}
	if err := l.verifyTxnIndex(list[:i+1], from); err != nil {
		return nil, err
	}
	// The exact end is worth a lookup only if the segment has entries that it could exclude.
	if s.aborted.entries() > 0 && slice.seg == s {
		upper, err := s.offsetAfter(slice.Pos + int64(slice.Size))
		if err != nil {
			return nil, err
		}
		end = min(end, upper)
	}
	return l.abortedIn(list, from, end)
}

// offsetAfter returns the offset of the first index entry at or after position pos, or math.MaxInt64.
func (s *segment) offsetAfter(pos int64) (int64, error) {
	for x := &s.offsets; ; {
		t := x.tail.Load()
		offset, err := s.offsetAfterIn(t, pos)
		if x.tail.Load() == t {
			return offset, err
		}
	}
}

func (s *segment) offsetAfterIn(t *indexTail, pos int64) (int64, error) {
	x, n := &s.offsets, int(t.n.Load())
	lo, hi := 0, t.before+n
	file, err := vfs.File(nil), error(nil)
	if t.before > 0 {
		if file, err = s.log.handles.acquire(&x.file, s, x.ext); err != nil {
			return 0, err
		}
		defer s.log.handles.release(&x.file)
	}
	offset := int64(math.MaxInt64)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		var b [offsetEntrySize]byte
		if mid >= t.before {
			copy(b[:], t.b[(mid-t.before)*x.width:])
		} else if _, err := file.ReadAt(b[:], int64(mid*x.width)); err != nil {
			return 0, fmt.Errorf("reading %s: %w", s.path(x.ext), noEOF(err))
		}
		relative, at := offsetEntry(b[:])
		if at < pos {
			lo = mid + 1
		} else {
			hi, offset = mid, s.base+relative
		}
	}
	return offset, nil
}

// unknownOpen is segment.firstOpen of a segment that was found at Open.
const unknownOpen = -1

// openAtBase returns the first offset of the oldest transaction that was open at the base of s, or math.MaxInt64. It
// comes from the producer snapshot there. Without a snapshot it is 0, because any transaction may have been open.
func (s *segment) openAtBase() (int64, error) {
	if known := s.firstOpen.Load(); known != unknownOpen {
		return known, nil
	}
	entries, err := s.log.readSnapshot(s.base)
	if err != nil {
		return 0, err
	}
	first := int64(math.MaxInt64)
	for i := range entries {
		if at := entries[i].TxnFirstOffset; at >= 0 {
			first = min(first, at)
		}
	}
	if entries == nil {
		first = 0
	}
	s.firstOpen.Store(first)
	return first, nil
}

// verifyTxnIndex checks and repairs the transaction index of the last segment of list, for markers from offset from on.
func (l *Log) verifyTxnIndex(list segments, from int64) error {
	s := list.active()
	if max(from, s.base) >= s.proven.Load() {
		return nil
	}
	l.txnIndexCheckMu.Lock()
	defer l.txnIndexCheckMu.Unlock()
	upTo := s.proven.Load()
	if upTo == s.base {
		return nil
	}
	want, err := l.abortedByLog(list, upTo)
	if err != nil {
		return fmt.Errorf("checking %s: %w", s.path(txnExt), err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(*l.list.Load(), s) {
		return fmt.Errorf("checking %s: %w", s.path(txnExt), errReplaced)
	}
	if err := s.setAborted(want, upTo); err != nil {
		return err
	}
	s.proven.Store(s.base)
	return nil
}

// errReplaced means that a segment was truncated or deleted. The caller retries with the new list.
var errReplaced = errors.New("segment was replaced")

// abortedByLog replays the log to compute the transaction index of the last segment of list, for markers below upTo.
func (l *Log) abortedByLog(list segments, upTo int64) (entries []byte, err error) {
	s, now := list.active(), l.now().UnixMilli()
	state := producer.New(math.MaxInt64)
	at, err := l.stateBefore(state, list, now)
	if err != nil {
		return nil, err
	}
	r := &recovery{Log: l, list: list}
	if l.recovered.Load() {
		r.turns = l.Disk()
	}
	err = r.entries(at, func(scan *scanner, file vfs.File) (bool, error) {
		if scan.entry.BaseOffset >= upTo {
			return false, nil
		}
		if scan.entry.Magic < 2 || scan.entry.BaseOffset < at {
			return true, nil
		}
		done, err := l.replay(state, scan, file, now)
		if done != nil && done.LastOffset >= s.base {
			entries = appendAborted(entries, abortedTxn(done))
		}
		return err == nil, err
	})
	return entries, err
}

// stateBefore restores the newest usable snapshot at or below the base of list's last segment, and returns its offset.
func (l *Log) stateBefore(state *producer.State, list segments, now int64) (at int64, err error) {
	base := list.active().base
	l.mu.Lock()
	offsets := slices.Clone(l.snapshots.offsets)
	l.mu.Unlock()
	for _, at := range slices.Backward(offsets) {
		if at > base || at < list[0].base {
			continue
		}
		entries, err := l.readSnapshot(at)
		if err != nil {
			return 0, err
		}
		if entries != nil {
			state.Restore(entries, at, now)
			return at, nil
		}
	}
	return list[0].base, l.restoreRemoteTransactions(state, now)
}

// setAborted replaces the entries for markers below upTo with want, if they differ. Log.mu must be held.
func (s *segment) setAborted(want []byte, upTo int64) error {
	x := &s.aborted
	exact := true
	if upTo == unproven {
		var err error
		if exact, err = s.readAborted(math.MaxInt64); err != nil {
			return err
		}
	}
	var have, rest []byte
	err := x.visit(x.tail.Load(), 0, func(b []byte) bool {
		if x.key(b) < upTo {
			have = append(have, b...)
		} else {
			rest = append(rest, b...)
		}
		return true
	})
	if err != nil {
		return err
	}
	if exact && string(have) == string(want) {
		return nil
	}
	if !exact || !s.removalExplains(have, want) {
		s.log.logger.Warn("rebuilding the transaction index of a segment", "file", s.path(txnExt),
			"entries", len(want)/txnEntrySize, "found", len(have)/txnEntrySize)
	}
	all := append(want, rest...)
	// The tail is replaced first, so that readers of the old entries notice that the file may have changed.
	t := &indexTail{b: all}
	t.n.Store(int32(len(all) / txnEntrySize))
	x.tail.Store(t)
	s.writer.abortedInFile = 0
	if err := x.write(0, all); err != nil {
		s.log.logger.Warn("rebuilt transaction index cannot be written and stays in memory", "file", s.path(txnExt), "error", err)
		return nil
	}
	s.writer.abortedInFile = len(all) / txnEntrySize
	return nil
}

// removalExplains reports whether the index entries have may differ from those that a replay gives only because
// batches have left the log since they were written.
func (s *segment) removalExplains(have, replayed []byte) bool {
	stored, storedErr := decodeAllAborted(have)
	want, err := decodeAllAborted(replayed)
	return storedErr == nil && err == nil && (s.trimExplains(stored, want) || s.compactionExplains(stored, want))
}

// trimExplains reports whether stored and replayed differ only in what they say of offsets below the log start. A replay
// finds a transaction that began there later, or not at all. If the segment itself has lost batches, a transaction that
// was open at its base can also seem to go on beyond its marker.
func (s *segment) trimExplains(stored, replayed []AbortedTxn) bool {
	start := s.log.StartOffset()
	same := func(a, b int64) bool { return a == b || min(a, b) < start }
	for len(stored) > 0 || len(replayed) > 0 {
		switch {
		case len(replayed) == 0 || (len(stored) > 0 && stored[0].LastOffset < replayed[0].LastOffset):
			if stored[0].FirstOffset >= start {
				return false
			}
			stored = stored[1:]
		case len(stored) == 0 || replayed[0].LastOffset < stored[0].LastOffset:
			if r := replayed[0]; r.LastOffset >= start && (r.FirstOffset >= s.base || s.base >= start) {
				return false
			}
			replayed = replayed[1:]
		default:
			a, b := stored[0], replayed[0]
			if a.ProducerID != b.ProducerID || !same(a.FirstOffset, b.FirstOffset) ||
				!same(a.LastStableOffset, b.LastStableOffset) {
				return false
			}
			stored, replayed = stored[1:], replayed[1:]
		}
	}
	return true
}

// compactionExplains is the same for a compacted segment. As in Kafka, the pass that removes aborted records keeps their
// entry as it is, and the next pass drops it, although a producer snapshot may still list the transaction as open.
func (s *segment) compactionExplains(stored, replayed []AbortedTxn) bool {
	if !s.log.cfg.Load().Compacted && s.log.cleanBelow.Load() <= s.base {
		return false
	}
	byMarker := make(map[int64]AbortedTxn)
	for _, a := range stored {
		byMarker[a.LastOffset] = a
	}
	for _, want := range replayed {
		a, found := byMarker[want.LastOffset]
		covered := found && a.ProducerID == want.ProducerID && a.FirstOffset <= want.FirstOffset
		fromSnapshot := !found && want.FirstOffset < s.base
		if !covered && !fromSnapshot {
			return false
		}
	}
	return true
}

// cutAborted truncates the transaction index to the markers below end.
func (s *segment) cutAborted(end int64) error {
	x := &s.aborted
	last, err := x.floor(end - 1)
	if err != nil || x.entries() == 0 {
		return err
	}
	return x.cut(last.number + 1)
}

// beginAborted prepares the unverified transaction indexes for a replay that starts at offset from. The entries below
// it are read from the files, and verified on first use.
func (r *recovery) beginAborted(from int64) error {
	for i, s := range r.list {
		newest := i == len(r.list)-1
		if s.proven.Load() != unproven || !newest && r.list[i+1].base <= from {
			continue
		}
		s.aborted.reset(0)
		if _, ok := r.inv.files[fileKey{s.base, txnExt}]; (ok || r.inv.files == nil) && from > s.base {
			if _, err := s.readAborted(from); err != nil {
				return err
			}
		}
		s.writer.abortedInFile = s.aborted.entries()
		s.proven.Store(max(from, s.base))
		r.replayed = append(r.replayed, s)
	}
	return nil
}

// proveUnsynced verifies the transaction indexes above the recovery point after an unclean stop, so that the files are
// correct for any other program that opens them. What would make the start read much is left to CheckTxnIndexes.
func (r *recovery) proveUnsynced() error {
	if !r.hadTransactions() {
		// Most logs have no transactions, and AbortedIn then never has to read them.
		for _, s := range r.list {
			s.proven.Store(s.base)
			s.firstOpen.CompareAndSwap(unknownOpen, math.MaxInt64)
		}
		return nil
	}
	if r.cleanStop || r.fastBoot {
		return nil
	}
	for i := len(r.list) - 1; i >= 0; i-- {
		if i < len(r.list)-1 && r.list[i+1].base <= r.recoveryPoint {
			break
		}
		if s := r.list[i]; s.inherited > chunkBytes {
			s.txnCheckDue.Store(true)
		} else if err := r.verifyTxnIndex(r.list[:i+1], s.base); err != nil {
			return err
		}
	}
	return nil
}

// CheckTxnIndexes repairs the transaction indexes that a crash may have shortened, and that Open has left unread.
// Readers of this log do not depend on it, but Apache Kafka trusts the files after a clean stop. So Close calls it too.
func (l *Log) CheckTxnIndexes() {
	list := *l.list.Load()
	for i, s := range list {
		if !s.txnCheckDue.Load() || l.writable() != nil {
			continue
		}
		if err := l.verifyTxnIndex(list[:i+1], s.base); err != nil && slices.Contains(*l.list.Load(), s) {
			l.logger.Warn("transaction index cannot be checked after a crash; run gregor cluster scrub", "error", err)
		}
	}
}

// hadTransactions reports whether the log has a transaction index or a transactional producer. Otherwise nothing was
// aborted, unless all such producers have expired and every transaction index was deleted as well.
func (r *recovery) hadTransactions() bool {
	for key := range r.inv.files {
		if key.ext == txnExt {
			return true
		}
	}
	return r.producers.Transactional()
}

// noteAborted indexes an aborted transaction that the replay found. The file stays as it is until endAborted has
// compared it.
func (r *recovery) noteAborted(c *producer.Completed) {
	i := r.list.find(c.LastOffset)
	if s := r.list[i]; slices.Contains(r.replayed, s) {
		var b [txnEntrySize]byte
		s.aborted.addInMemory(appendAborted(b[:0], abortedTxn(c)))
	}
}

// endAborted rewrites the transaction indexes of the replayed segments if their files differ.
func (r *recovery) endAborted() error {
	for _, s := range r.replayed {
		t := s.aborted.tail.Load()
		b := t.b[:int(t.n.Load())*txnEntrySize]
		_, exists := r.inv.files[fileKey{s.base, txnExt}]
		if !exists && r.inv.files != nil && s.aborted.entries() == 0 {
			continue
		}
		same, err := s.sameAborted(t.before, b)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !same && (err == nil || s.aborted.entries() > 0) {
			have, err := vfs.ReadFile(r.fs, s.path(txnExt), math.MaxInt32)
			if err != nil || !s.removalExplains(have[min(t.before*txnEntrySize, len(have)):], b) {
				r.logger.Warn("transaction index of a segment is not what the log says and is written anew",
					"file", s.path(txnExt), "entries", s.aborted.entries())
			}
			s.writeAborted()
			r.changed = true
		}
		if n := s.aborted.entries(); n-t.before > spillEntries && (same || s.writer.abortedInFile == n) {
			s.aborted.reset(n) // no more stay in memory than after appends
		}
		if !r.cleanStop && s.aborted.entries() > 0 {
			r.needSync(&fileSync{r.Log, s.name(txnExt)})
		}
	}
	r.replayed = nil
	return nil
}
