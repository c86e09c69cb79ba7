package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
)

// loadAll fills r.list and finds the log end offset. If the files contradict a clean stop, it reads them again as after
// a crash.
func (r *recovery) loadAll(logStart int64) error {
	if len(r.inv.bases) == 0 {
		return r.startEmpty(logStart)
	}
	if r.fastBoot && !r.cleanStop && r.endsInPadding() {
		// A write that was torn inside the padding leaves its header and the file size intact, so only checksums show
		// it. A wrong checksum below the recovery point is then damage, and no reason to truncate the log.
		r.headersOnly, r.fastBoot = false, false
	}
	err := r.readSegments()
	if errors.Is(err, errNotClean) {
		r.logger.Warn("log is not as a clean stop leaves it, checking it as after a crash", "dir", r.Dir(), "reason", err)
		for _, s := range r.list {
			s.retire()
		}
		r.list, r.high, r.cleanStop, r.headersOnly, r.foundEpochs = nil, logPosition{}, false, false, r.storedEpochs
		err = r.readSegments()
	}
	if r.lostUpTo(r.recoveryPoint) && r.salvagesCheckpointed() {
		r.recoveryPoint = min(r.recoveryPoint, r.end)
	}
	// A power cut during an earlier restartAtLogStart may have left any of the segments.
	complete := r.end >= r.recoveryPoint || logStart >= r.recoveryPoint && r.contents != ""
	// A fast boot accepts an incomplete log, which must not take appends below its start either.
	if err == nil && r.end < logStart && (complete || r.fastBoot) && !(r.replicated && r.doubtsStart()) {
		err = r.restartAtLogStart(logStart)
	}
	return err
}

// errNotClean reports a log that does not end as a clean stop leaves it.
var errNotClean = errors.New("unexpected end of the log")

// readSegments accepts the segments below the recovery point unread, and recovers the others in order.
func (r *recovery) readSegments() error {
	for _, base := range r.inv.bases {
		r.list = append(r.list, newSegment(r.Log, base))
	}
	first := len(r.list) - 1
	if !r.headersOnly {
		// A segment that begins at the recovery point has no durable batch, and the one before it is durable.
		first = max(r.list.find(r.recoveryPoint), 0)
	}
	for i, s := range r.list[:first] {
		if err := r.loadSealed(s); err != nil {
			return err
		}
		if !r.cleanStop && r.list[i+1].base > r.recoveryPoint {
			r.needSync(&fileSync{r.Log, s.name(logExt)})
		}
	}
	for i := first; i < len(r.list); i++ {
		damage, err := r.recoverSegment(i)
		if err != nil {
			return err
		}
		if ok, err := r.checkSegmentEnd(i, damage); !ok || err != nil {
			return err
		}
	}
	return nil
}

// loadSealed accepts a segment below the recovery point. After a clean stop, its indexes are loaded on first use.
func (r *recovery) loadSealed(s *segment) error {
	size, err := r.fileSize(s.base)
	if err != nil {
		return err
	}
	s.size.Store(size)
	s.inherited = size
	if r.headersOnly && (r.fastBoot || r.inv.hasIndexes(s.base)) {
		return nil
	}
	err = s.loadIndexes()
	damage, damaged := errors.AsType[*CorruptError](err)
	if !damaged {
		return err
	}
	if !r.replicated {
		return nil // no other replica can serve the rest of the log, and Scrub names the damage
	}
	return &CorruptError{File: damage.File, Pos: damage.Pos,
		Err: fmt.Errorf("%w; unless another replica has the records, %s", damage.Err, missingAdvice)}
}

// recoverSegment seals the previous segment, reads segment i, makes it the active one, and replays the commit log into
// it. damage says why its valid batches end before its file does.
func (r *recovery) recoverSegment(i int) (damage, err error) {
	s := r.list[i]
	if i > 0 && r.list[i-1].writer.pinned {
		if err := r.sealRecovered(r.list[i-1]); err != nil {
			return nil, err
		}
	}
	f, err := r.fs.Open(s.path(logExt))
	if err != nil {
		return nil, err
	}
	s.pin(f)
	if !r.cleanStop {
		s.recovered = r.now().UnixMilli()
	}
	if damage, err = r.load(s); err == nil && len(r.redo.Entries) > 0 {
		var extended bool
		if extended, err = r.replayCommitLog(s); extended {
			damage, err = r.loadFrom(s, entryPosition{pos: s.size.Load(), offset: r.end})
		}
	}
	if err == nil && r.headersOnly && !r.fastBoot {
		switch {
		case damage != nil:
			err = fmt.Errorf("%w: %s at byte %d: %w", errNotClean, s.path(logExt), s.size.Load(), damage)
		case r.recoveryPoint > 0 && r.end != r.recoveryPoint:
			err = fmt.Errorf("%w: it is offset %d, the recovery point is %d", errNotClean, r.end, r.recoveryPoint)
		}
	}
	return damage, err
}

// load reads s from the last position up to which its indexes can be trusted. damage says why the valid batches end
// before the file does. err is a failure to read, which says nothing about the content.
func (r *recovery) load(s *segment) (damage, err error) {
	size, err := s.data.file.Size()
	if err != nil {
		return nil, err
	}
	from, err := r.resume(s, size)
	if err != nil {
		return nil, err
	}
	s.inherited = from.pos + int64(from.size)
	if r.headersOnly {
		s.inherited = size
	}
	return r.loadFrom(s, from)
}

func (r *recovery) loadFrom(s *segment, from entryPosition) (damage, err error) {
	size, err := s.data.file.Size()
	if err != nil {
		return nil, err
	}
	chunks := &r.handles.chunks
	buf := chunks.get()
	defer chunks.put(buf)
	scan := scanner{file: s.data.file, pos: from.pos, end: size, buf: buf.b, verify: !r.headersOnly}
	s.size.Store(from.pos)
	r.end = max(from.offset, s.base)
	check := headerCheck{recovery: r, segment: s, scan: &scan}
	for err = check.next(); err == nil; err = check.next() {
		if damage := r.addBatch(s, &scan); damage != nil {
			return damage, nil
		}
	}
	r.noteHighWatermark(s)
	switch {
	case err == io.EOF:
		return nil, nil
	case isDamage(err):
		return err, nil
	}
	return nil, fmt.Errorf("reading %s: %w", s.path(logExt), err)
}

// addBatch adds the scanner's batch to s and to the leader epochs. It fails if the offsets do not continue the log.
func (r *recovery) addBatch(s *segment, scan *scanner) error {
	e := &scan.entry
	follows := e.LastOffset >= r.end && (e.Magic < 2 || e.BaseOffset >= r.end) && s.fits(e.LastOffset)
	// No checksum covers the offsets. A batch began at the recovery point, so one that skips it has a wrong offset.
	skipsPoint := r.end < r.recoveryPoint && e.BaseOffset > r.recoveryPoint
	if skipsPoint && (e.Magic >= 2 || e.Codec == batch.None) && !r.pointMayBeInGap() {
		follows = false
	}
	if !follows {
		return fmt.Errorf("offsets %d to %d do not follow %d", e.BaseOffset, e.LastOffset, r.end)
	}
	r.noteHighWatermark(s)
	s.addToIndexes(scan.at, e)
	s.size.Store(scan.pos)
	r.end, r.lastEpoch = e.LastOffset+1, e.LeaderEpoch
	if e.LastOffset >= r.recoveryPoint && r.foundEpochs.contradicts(e) {
		r.foundEpochs = r.foundEpochs.truncateEnd(e.BaseOffset) // no checksum covers this part of the checkpoint
	}
	if r.replicated && e.LastOffset >= r.recoveryPoint {
		r.foundEpochs = r.foundEpochs.follow(e) // the checkpoint may be from before a truncation
	} else {
		r.foundEpochs, _ = r.foundEpochs.assign(e.LeaderEpoch, e.BaseOffset)
	}
	return nil
}

// noteHighWatermark advances r.high to the current end of s, until it has reached r.visible.
func (r *recovery) noteHighWatermark(s *segment) {
	if r.high.offset < r.visible || r.high == (logPosition{}) {
		r.high = logPosition{offset: r.end, segment: s.base, pos: s.size.Load()}
	}
}

// checkSegmentEnd deals with damage or a gap at the end of segment i, and reports whether the log continues with the
// next segment. If it does not, the torn tail and the later segments have been set aside.
func (r *recovery) checkSegmentEnd(i int, damage error) (bool, error) {
	s := r.list[i]
	if damage != nil && r.end < r.recoveryPoint && !r.fastBoot {
		if !r.salvagesCheckpointed() {
			return false, r.unreadable(s, damage)
		}
		r.provenEnd = max(r.provenEnd, r.recoveryPoint)
	}
	if salvaged, err := r.salvage(i, damage); err != nil {
		return false, err
	} else if salvaged {
		damage = nil
	}
	if i < len(r.list)-1 {
		next := r.list[i+1]
		if r.end > next.base {
			return false, &CorruptError{File: next.path(logExt),
				Err: fmt.Errorf("it starts at offset %d, the segment before ends at %d", next.base, r.end)}
		}
		if damage != nil && r.end == next.base { // no offset is missing, so the later segments stay
			return true, r.cutTail(s, damage)
		}
		if damage == nil && (r.end == next.base || r.acceptsGap(next.base)) {
			return true, nil
		}
		// The missing records were not durable. Syncs run in order, so no later record was durable either.
		if err := r.removeSegmentsAfter(i); err != nil {
			return false, err
		}
	}
	if damage != nil {
		return false, r.cutTail(s, damage)
	}
	return false, nil
}

// acceptsGap reports whether the log continues with a segment at base, although the previous one ends below it.
func (r *recovery) acceptsGap(base int64) bool {
	if r.lostUpTo(base) || base <= r.provenEnd {
		return true
	}
	compacted := r.cfg.Load().Compacted
	if !r.replicated {
		// gregor compacts only below the checkpointed recovery point, so a gap in a log that it wrote comes from a
		// power cut. If the gap stayed, a producer's retry of the lost records would be dropped as a duplicate.
		return r.keepGaps || compacted && r.mayBeCompactedAbovePoint() || base-r.end >= wideGap
	}
	// If a power cut left the gap, this replica would never fetch the leader's records in it. A power cut cannot leave
	// a gap among records that are known to have been durable.
	durable := base <= r.committed && r.cfg.Load().FlushMessages == 1
	return r.keepGaps || compacted && durable || base-r.end >= wideGap
}

// mayBeCompactedAbovePoint reports whether compaction can have left gaps above the recovery point. Kafka's can.
func (r *recovery) mayBeCompactedAbovePoint() bool {
	if r.contents != "" || r.syncPoint.Offset > 0 {
		return false
	}
	if r.recoveryPoint == 0 {
		return true // a log that was moved by hand has left its checkpoint behind
	}
	// The manifest and the sync points are removed when they cannot be written. Kafka writes no .batches files.
	return !slices.ContainsFunc(r.inv.snapshots, func(offset int64) bool {
		_, hasBatches := r.inv.files[fileKey{offset, batchesExt}]
		return hasBatches && offset > r.recoveryPoint
	})
}

// sealRecovered seals a segment that has a successor. As after a roll, its files are synced later.
func (r *recovery) sealRecovered(s *segment) error {
	if err := s.seal(); osfile.NoSpace(err) {
		r.logger.Warn("indexes cannot be written and stay in memory", "file", s.path(logExt), "error", err)
	} else if err != nil {
		return err
	}
	s.appendable.Store(false)
	s.unpin()
	for _, ext := range append(s.indexes(), logExt) {
		r.needSync(&fileSync{r.Log, s.name(ext)})
	}
	return nil
}

// removeSegmentsAfter sets aside the segments after i, unless some of their records were durable.
func (r *recovery) removeSegmentsAfter(i int) error {
	gone := slices.Clone(r.list[i+1:])
	if gone[0].base < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.list[i].path(logExt), Pos: r.list[i].size.Load(), Err: fmt.Errorf(
			"it ends at offset %d and the next segment starts at %d, but everything up to %d was durable",
			r.end, gone[0].base, r.recoveryPoint)}
	}
	r.list = r.list[:i+1]
	r.cut = true
	for _, s := range slices.Backward(gone) {
		if err := r.keepSegment(s); err != nil {
			return err
		}
	}
	return removeAll(gone)
}

// cutTail truncates s after its last valid batch, and keeps a copy of the rest. Padding is truncated too: after a power
// cut it may hide records, which must not reappear behind later appends.
func (r *recovery) cutTail(s *segment, damage error) error {
	t, err := r.openTail(s)
	if err != nil {
		return err
	}
	if !isPadding(s.data.file, t.start, t.scan.end) {
		name, err := t.keepTorn()
		if err != nil {
			return err
		}
		r.logger.Warn("cutting a torn tail off the log; that is normal after a crash, but damage to the last second of "+
			"writes before a power cut looks the same", "file", s.path(logExt), "position", t.start,
			"bytes", t.scan.end-t.start, "offset", r.end, "reason", damage, "copy", cmp.Or(name, "none"))
	}
	return r.cutSegment(s)
}

// cutSegment durably ends the file of s after its last valid batch.
func (r *recovery) cutSegment(s *segment) error {
	r.cut = true
	if err := r.cutIndexes(s); err != nil {
		return err
	}
	if err := s.data.file.Truncate(s.size.Load()); err != nil {
		return err
	}
	return s.data.file.Sync()
}

// cutIndexes truncates the index files of s before its records, so that no index entry outlives its batch.
func (r *recovery) cutIndexes(s *segment) error {
	for _, x := range []*segmentIndex{&s.offsets, &s.times} {
		if _, ok := r.inv.files[fileKey{s.base, x.ext}]; !ok {
			continue
		}
		if err := x.cut(x.entries()); err != nil {
			return err
		}
	}
	return nil
}

// startEmpty creates the first segment of a new log.
func (r *recovery) startEmpty(base int64) error {
	if base < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.Dir(), Err: fmt.Errorf(
			"there is no segment, but everything up to offset %d was durable; %s", r.recoveryPoint, missingAdvice)}
	}
	if err := r.removeTierMark(); err != nil {
		return err
	}
	s, err := r.createSegment(base)
	if err != nil {
		return err
	}
	r.flush.parent = r.inv.made
	r.list, r.end, r.high = segments{s}, base, logPosition{offset: base, segment: base}
	return nil
}

// restartAtLogStart replaces the segments with an empty one at the log start, because they all lie below it.
func (r *recovery) restartAtLogStart(logStart int64) error {
	r.logger.Warn("all segments lie below the log start offset and are removed", "dir", r.Dir(), "end", r.end, "start", logStart)
	if r.contents == "" { // no checksum covers the log start, so the records are kept
		for _, s := range r.list {
			if err := r.keepSegment(s); err != nil {
				return err
			}
		}
	}
	if err := r.removeSynced(r.list); err != nil {
		return err
	}
	r.foundEpochs, r.flush.pending = nil, nil // the sync of a removed segment would fail
	return r.startEmpty(logStart)
}

// maxPadding bounds the zeros that releases up to format 4 wrote ahead of the records of an active segment.
const maxPadding = 288 << 10

// isPadding reports whether the bytes of a segment from pos to size, its end, look like those zeros.
func isPadding(file io.ReaderAt, pos, size int64) bool {
	if pos < 0 || size-pos > maxPadding || size%writebackAlign != 0 { // a kill can end a write at any page
		return false
	}
	b := make([]byte, size-pos)
	n, _ := file.ReadAt(b, pos)
	return n == len(b) && isZeros(b)
}

// endsInPadding reports whether the newest segment may end in padding. The later read reports any I/O error.
func (r *recovery) endsInPadding() bool {
	file, err := r.openRead(fileName(slices.Max(r.inv.bases), logExt))
	if err != nil {
		return false
	}
	defer file.Close()
	size, err := file.Size()
	return err == nil && isPadding(file, size-batch.OverheadSize, size)
}
