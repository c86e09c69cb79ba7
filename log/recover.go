package log

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
)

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

// salvagesCheckpointed reports whether damage below the recovery point becomes a Loss instead of an error. That needs
// a recovery point with a checksum. A replica is copied from the others instead.
func (r *recovery) salvagesCheckpointed() bool {
	return r.contents != "" && !r.replicated && !r.fastBoot
}

// unreadable is the error for damage that ends s below the recovery point.
func (r *recovery) unreadable(s *segment, damage error) error {
	return &CorruptError{File: s.path(logExt), Pos: s.size.Load(), Err: fmt.Errorf(
		"offsets %d to %d were durable and cannot be read: %w; unless another replica has them, %s",
		r.end, r.recoveryPoint-1, damage, missingAdvice)}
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

// keepSegment keeps the records of a segment after the cut under another name. After a power cut they were never synced,
// but a segment that was deleted or truncated by hand leaves the same gap.
func (r *recovery) keepSegment(s *segment) error {
	info, err := r.fs.Stat(s.path(logExt))
	if err != nil || info.Size() == 0 {
		return err
	}
	kept := fmt.Sprintf("%s.%d.cut", s.path(logExt), r.now().UnixMilli())
	r.logger.Warn("removing a segment from the log: records before it are missing, after a power cut or because "+
		"a segment was deleted or truncated; gregor repair prints or deletes the renamed file",
		"file", s.path(logExt), "renamed", kept, "bytes", info.Size(), "offset", r.end)
	return r.fs.Rename(s.path(logExt), kept)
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
	s.account(scan.at, e)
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

// tornExt names the copy of a tail that looks like a torn write. A power cut can take the sync point that would have
// shown it to be damage.
const tornExt = ".torn"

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

// keepTorn copies a torn tail to a file, unless it is only zeros. A full disk is an error only if it has intact batches.
func (t *segmentTail) keepTorn() (name string, err error) {
	_, hasBatches := t.nextIntact(math.MaxInt64)
	if _, ok := t.batchAt(t.start, true); ok {
		hasBatches = true
	}
	if !hasBatches && t.isBlank() || t.err != nil {
		return "", t.err
	}
	t.pruneKept(tornExt)
	name = t.keptName(t.end, tornExt)
	if err = t.copyAside(name, t.section(t.start, t.scan.end)); osfile.NoSpace(err) && !hasBatches {
		return "", nil
	}
	return name, err
}

func (t *segmentTail) isBlank() bool {
	step := int64(len(t.scan.buf))
	for pos := t.start; pos < t.scan.end; pos += step {
		if !isZeros(t.bytes(pos, step)) {
			return false
		}
	}
	return true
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
	for _, x := range []*sparse{&s.offsets, &s.times} {
		if _, ok := r.inv.files[fileKey{s.base, x.ext}]; !ok {
			continue
		}
		if err := x.cut(x.entries()); err != nil {
			return err
		}
	}
	return nil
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

// SurveySize returns the size of a partition's newest segment without the zeros that a running or killed broker of an
// older release may have written ahead of its records. size is that of the file. Damage is left for SurveySegment to
// find.
func SurveySize(file io.ReaderAt, size int64) int64 {
	if !isPadding(file, size-1, size) {
		return size
	}
	// Records may end in zeros, so only their headers tell where the padding begins. A running broker may move that
	// point.
	for from := int64(0); ; {
		end, _ := SurveySegment(file, "", from, size, false, func(int64, batch.Entry) error { return nil })
		switch {
		case isPadding(file, end, size):
			return end
		case end == from:
			return size
		}
		from = end
	}
}
