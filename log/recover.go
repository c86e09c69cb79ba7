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

// loadAll fills list and end.
func (r *recovery) loadAll(logStart int64) error {
	if len(r.inv.bases) == 0 {
		return r.startEmpty(logStart)
	}
	if r.fastBoot && !r.cleanStop && r.endsInPadding() {
		// A write that was torn within padding has left its header and the file's size intact, so checksums must be
		// verified. A wrong one below the recovery point is then damage, and no reason to cut the log.
		r.headersOnly, r.fastBoot = false, false
	}
	err := r.readSegments()
	if errors.Is(err, errNotClean) {
		r.logger.Warn("log is not as a clean stop leaves it, checking it as after a crash", "dir", r.Dir(), "reason", err)
		for _, s := range r.list {
			s.retire()
		}
		r.list, r.high, r.cleanStop, r.headersOnly, r.foundEpochs = nil, mark{}, false, false, r.storedEpochs
		err = r.readSegments()
	}
	if r.lostUpTo(r.recoveryPoint) && r.salvagesCheckpointed() {
		r.recoveryPoint = min(r.recoveryPoint, r.end)
	}
	// A power cut during an earlier restartAtLogStart may have left any of the segments.
	complete := r.end >= r.recoveryPoint || logStart >= r.recoveryPoint && r.contents != ""
	if err == nil && r.end < logStart && complete && !(r.replicated && r.doubtsStart()) {
		err = r.restartAtLogStart(logStart)
	}
	return err
}

// errNotClean is damage after a stop that claims to have been clean.
var errNotClean = errors.New("unexpected end of the log")

// readSegments fills list: segments below the recovery point as they are, the others read.
func (r *recovery) readSegments() error {
	for _, base := range r.inv.bases {
		r.list = append(r.list, newSegment(r.Log, base))
	}
	first := len(r.list) - 1
	if !r.headersOnly {
		// Of the segment that begins at the recovery point nothing was durable, but all of the one before was.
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

// loadSealed takes a segment below the recovery point as it is. Its indexes are looked at when they are needed, unless the last
// stop was unclean.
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

// recoverSegment reads segment i and makes it the active one, sealing the one that was. damage is why it ended before its file did.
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
			damage, err = r.loadFrom(s, place{pos: s.size.Load(), offset: r.end})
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

// load reads s from where its indexes are known to be good. damage is why it ended before the end of the file; err is a failure
// to read, which proves nothing.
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
	return r.loadFrom(s, from)
}

func (r *recovery) loadFrom(s *segment, from place) (damage, err error) {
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

// addBatch adds the scanner's entry to s, or says why it cannot be there.
func (r *recovery) addBatch(s *segment, scan *scanner) error {
	e := &scan.entry
	follows := e.LastOffset >= r.end && (e.Magic < 2 || e.BaseOffset >= r.end) && s.fits(e.LastOffset)
	// Offsets are outside the checksum. A batch began at the recovery point: one that comes after a gap around it has a wrong one.
	if e.BaseOffset > r.recoveryPoint && r.end < r.recoveryPoint && (e.Magic >= 2 || e.Codec == batch.None) && !r.pointMayBeInGap() {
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

// noteHighWatermark remembers the end of s so far, until that is past what consumers may have seen.
func (r *recovery) noteHighWatermark(s *segment) {
	if r.high.offset < r.visible || r.high == (mark{}) {
		r.high = mark{offset: r.end, segment: s.base, pos: s.size.Load()}
	}
}

// checkSegmentEnd looks at how segment i ends. False: the log ends there, and what came after was cut off and removed.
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
			return false, &CorruptError{File: next.path(logExt), Err: fmt.Errorf("it starts at offset %d, the segment before ends at %d", next.base, r.end)}
		}
		if damage != nil && r.end == next.base { // no offset is missing, so the later segments stay
			return true, r.cutTail(s, damage)
		}
		if damage == nil && (r.end == next.base || r.acceptsGap(next.base)) {
			return true, nil
		}
		// What is missing here was not durable, so nothing that was written after it was: syncs go in order.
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
		// gregor compacts only below the checkpointed recovery point. In its own log, the gap is thus from a power cut,
		// and a producer's retry of the lost records would pass for a duplicate.
		foreign := r.contents == "" && r.syncPoint.Offset == 0
		return r.keepGaps || compacted && foreign || base-r.end >= wideGap
	}
	// If a power cut left the gap, the leader has records in it, which this replica would never fetch. What is known to
	// have been durable cannot have such a gap.
	durable := base <= r.committed && r.cfg.Load().FlushMessages == 1
	return r.keepGaps || compacted && durable || base-r.end >= wideGap
}

// sealRecovered seals a segment that turned out not to be the last. It is as unsynced as after a roll.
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

// removeSegmentsAfter removes the segments after i.
func (r *recovery) removeSegmentsAfter(i int) error {
	gone := slices.Clone(r.list[i+1:])
	if gone[0].base < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.list[i].path(logExt), Pos: r.list[i].size.Load(),
			Err: fmt.Errorf("it ends at offset %d and the next segment starts at %d, but everything up to %d was durable", r.end, gone[0].base, r.recoveryPoint)}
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

// cutTail cuts what is not a whole valid entry off the end of s. That goes for padding too: after a power cut there may
// be records beyond the first hole in it, which later appends must not link up with.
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

// cutIndexes makes the index files of s hold what was kept of them, before the log is cut, for the reason of
// segment.cutIndexes.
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

// startEmpty makes the first segment of a new log.
func (r *recovery) startEmpty(base int64) error {
	if base < r.recoveryPoint && !r.fastBoot {
		return &CorruptError{File: r.Dir(),
			Err: fmt.Errorf("there is no segment, but everything up to offset %d was durable; %s", r.recoveryPoint, missingAdvice)}
	}
	if err := r.removeTierMark(); err != nil {
		return err
	}
	s, err := r.createSegment(base)
	if err != nil {
		return err
	}
	r.flush.parent = r.inv.made
	r.list, r.end, r.high = segments{s}, base, mark{offset: base, segment: base}
	return nil
}

// restartAtLogStart goes on at the log start when all segments lie below it: nothing in them may be read.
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

// endsInPadding reports whether the newest segment may have padding. A failure to tell is left to the reading of it.
func (r *recovery) endsInPadding() bool {
	file, err := r.openRead(fileName(slices.Max(r.inv.bases), logExt))
	if err != nil {
		return false
	}
	defer file.Close()
	size, err := file.Size()
	return err == nil && isPadding(file, size-batch.OverheadSize, size)
}
