package log

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"gregor/internal/syserr"
)

// A sync of a file that has grown must also commit the new size and blocks, which takes longer than a small write
// itself. The active segment of a log with frequent small syncs is therefore padded: zeros are written ahead of its
// end, and records overwrite them. Blocks from fallocate would not do, since the first write to each changes metadata
// too.
//
// Nothing but the file knows of padding: segment.size stays the end of the records.
const (
	paddingStep = 256 << 10
	// paddingChunk is the size of one write of zeros, and so of the pieces in which the kernel caches and counts them.
	paddingChunk = 32 << 10
	// maxPadding bounds the zeros at the end of one segment, and maxPadded the segments of a HandleCache that have any.
	maxPadding = paddingStep + paddingChunk
	maxPadded  = 128
	// paddingMargin is the end of a full segment, where padding would only make the roll wait for a trim.
	paddingMargin = 1 << 20
	// paddingMinFree is the disk space that padding leaves alone.
	paddingMinFree = 64 << 20
)

// A log is hot if, on average, it syncs at most hotSyncBytes at least every hotSyncMs. That is judged over firstSyncs
// before it is padded, over nextSyncs for each further step, and over at least coldAfterMs for a trim.
const (
	hotSyncBytes = 16 << 10
	hotSyncMs    = 50
	firstSyncs   = 100
	nextSyncs    = 8
	coldAfterMs  = 5000
)

// activity is a reading of a log's counters.
type activity struct{ ms, syncs, bytes int64 }

// hot reports whether the log has been hot since the previous call. Log.mu must be held.
func (l *Log) hot() bool {
	from, to := l.lastActivitySample, activity{l.now().UnixMilli(), l.syncs.Load(), l.written.Load()}
	l.lastActivitySample = to
	syncs := to.syncs - from.syncs
	return syncs > 0 && to.ms-from.ms <= syncs*hotSyncMs && to.bytes-from.bytes <= syncs*hotSyncBytes
}

// paddedSegments are the segments of a HandleCache that may have padding.
type paddedSegments struct {
	mu  sync.Mutex // a leaf
	set map[*segment]struct{}
}

// add reports whether s is in the set now.
func (p *paddedSegments) add(s *segment) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.set == nil {
		p.set = make(map[*segment]struct{})
	}
	if len(p.set) < maxPadded {
		p.set[s] = struct{}{}
	}
	_, ok := p.set[s]
	return ok
}

func (p *paddedSegments) remove(s *segment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.set, s)
}

// reclaim trims the segments of all logs that are not locked, and reports whether there were any.
func (p *paddedSegments) reclaim() (trimmed bool) {
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.set))
	p.mu.Unlock()
	for _, s := range all {
		if l := s.log; l.mu.TryLock() {
			if l.writable() == nil && s == l.list.Load().active() && s.trim() == nil {
				trimmed = true
			}
			l.mu.Unlock()
		}
	}
	return trimmed
}

// writeAtEnd writes b after the last entry of s, the active segment. Log.mu must be held.
func (l *Log) writeAtEnd(s *segment, b []byte) error {
	pos := s.size.Load()
	n, err := s.data.file.WriteAt(b, pos)
	if syserr.NoSpace(err) && l.handles.padded.reclaim() {
		n, err = s.data.file.WriteAt(b, pos)
	}
	if err != nil || n < len(b) {
		return l.writeFailed(s, err)
	}
	l.written.Add(int64(n))
	if end := pos + int64(n); end+paddingChunk > s.writer.paddedTo && l.wantsPadding(s, end) {
		s.pad(end)
	}
	return nil
}

func (l *Log) wantsPadding(s *segment, end int64) bool {
	enough := int64(firstSyncs)
	if s.writer.paddedTo > 0 {
		enough = nextSyncs
	}
	cfg := l.cfg.Load()
	if l.syncs.Load()-l.lastActivitySample.syncs < enough || !l.hot() || end+maxPadding+paddingMargin > cfg.SegmentBytes {
		return false
	}
	usage, err := l.fs.Usage(l.Dir())
	return err == nil && usage.Free >= paddingMinFree && l.handles.padded.add(s)
}

// pad writes zeros for about a step beyond end. A failure only means less padding; if the disk is at fault, the sync of
// the records reports it.
func (s *segment) pad(end int64) {
	zeros := make([]byte, paddingChunk)
	for pos := max(end, s.writer.paddedTo); pos < end+paddingStep; pos = s.writer.paddedTo {
		chunk := zeros[pos%paddingChunk:]
		s.writer.paddedTo = pos + int64(len(chunk)) // even a write that fails may have grown the file
		if n, err := s.data.file.WriteAt(chunk, pos); err != nil || n < len(chunk) {
			return
		}
	}
}

// trim cuts the padding off s, the active segment. The next sync makes that durable. Log.mu must be held.
func (s *segment) trim() error {
	if s.writer.paddedTo > s.size.Load() {
		f, err := s.log.fs.Open(s.path(logExt)) // the writer's handle may have been evicted
		if err != nil {
			return err
		}
		defer f.Close()
		if err := f.Truncate(s.size.Load()); err != nil {
			return err
		}
		_ = s.log.preallocate(f) // the cut has freed that reservation too, but appends work without it
	}
	s.noteTrimmed()
	return nil
}

// noteTrimmed is called when the file of s ends with its last entry again. Log.mu must be held.
func (s *segment) noteTrimmed() {
	l, w := s.log, &s.writer
	if w.paddedTo > s.size.Load() {
		w.trimmed = true
		l.needSync(&trimSync{s})
	}
	if w.paddedTo > 0 {
		w.paddedTo = 0
		l.handles.padded.remove(s)
	}
}

// trimIfCold trims the active segment of a log that is no longer hot, and reports whether it has. Log.mu must be held.
func (l *Log) trimIfCold(nowMs int64) bool {
	s := l.list.Load().active()
	if s.writer.paddedTo == 0 || nowMs-l.lastActivitySample.ms < coldAfterMs || l.hot() {
		return false
	}
	if err := s.trim(); err != nil {
		l.logger.Warn("unused space at the end of a segment cannot be freed", "file", s.path(logExt), "error", err)
		return false
	}
	return true
}

// trimDurably leaves no padding in s, even after a power cut. That must be so before the next segment exists or the
// stop counts as clean: recovery, ours and Kafka's, may then take s as it is, and Kafka drops all segments after a zero
// tail. Log.mu must be held.
func (s *segment) trimDurably() error {
	l := s.log
	if err := s.trim(); err != nil {
		return l.storageFailed(fmt.Errorf("trimming %s: %w", s.path(logExt), err))
	}
	l.flush.Lock()
	pending := len(l.flush.pending) > 0
	l.flush.Unlock()
	if !s.writer.trimmed || !pending {
		return nil
	}
	err := (&trimSync{s}).Sync()
	if syserr.NoFiles(err) {
		return err
	}
	return l.offlineIf(err)
}

// trimSync makes the size of a segment durable. It has a descriptor of its own, so it may run beside another sync
// without taking an error from it.
type trimSync struct{ seg *segment }

func (t *trimSync) Sync() error {
	f, err := t.seg.log.openRead(t.seg.name(logExt))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // retention was faster
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
