package log

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// SalvagePlan describes a log with damage below its recovery point, which Open may refuse. The plan lowers that point,
// because above it Open sets damaged bytes aside and reports their offsets.
type SalvagePlan struct {
	// Damage has one range for each damaged segment, from its first damaged batch to its end.
	Damage []Loss
	// DurableEnd is the recovery point before the salvage.
	DurableEnd int64
	// RecoveryPoint and Contents replace the Options of those names.
	RecoveryPoint int64
	Contents      string
}

// PlanSalvage verifies a closed log up to its recovery point, and changes nothing. It uses FS, Dir, RecoveryPoint,
// LogStart and Contents of o. It returns nil if it finds no damage.
func PlanSalvage(o Options) (*SalvagePlan, error) {
	var recorded contents
	if o.Contents != "" {
		var err error
		if recorded, err = decodeContents(o.Contents); err != nil {
			return nil, err
		}
	}
	p := &SalvagePlan{DurableEnd: max(o.RecoveryPoint, recorded.end)}
	if err := p.findDamage(&o); err != nil || len(p.Damage) == 0 {
		return nil, err
	}
	if o.Contents != "" {
		epochs, _ := SurveyEpochs(o.FS, o.Dir) // without them, Open reads the epochs from the batches
		recorded.lowerEnd(p.RecoveryPoint, epochs)
		p.Contents = recorded.encode()
	}
	return p, nil
}

// lowerEnd lowers the recovery point. All segments stay on record, so that a missing one is still noticed.
func (c *contents) lowerEnd(end int64, epochs epochList) {
	intact := epochs.between(c.start, c.end).checksum() == c.epochs
	c.end = min(c.end, end)
	if intact {
		c.epochs = epochs.between(c.start, c.end).checksum()
	}
}

func (p *SalvagePlan) findDamage(o *Options) error {
	bases, err := surveyBases(o.FS, o.Dir)
	if err != nil {
		return err
	}
	if len(bases) == 0 {
		start := max(o.LogStart, 0)
		p.add(start, Loss{From: start, To: p.DurableEnd, Reason: "there is no segment"})
	}
	for i, base := range bases {
		last := i == len(bases)-1
		limit := int64(math.MaxInt64)
		if !last {
			limit = bases[i+1]
		}
		end, err := p.verifySegment(o.FS, o.Dir, base, limit)
		if damage, ok := errors.AsType[*CorruptError](err); ok {
			reason := fmt.Sprintf("%s is damaged at byte %d: %v", damage.File, damage.Pos, damage.Err)
			p.add(base, Loss{From: end, To: min(limit, p.DurableEnd), Reason: reason})
		} else if err != nil {
			return err
		} else if last {
			p.add(base, Loss{From: end, To: p.DurableEnd, Reason: "the log ends early, with " + fileName(base, logExt)})
		}
	}
	return nil
}

// add notes damage in the segment at base, unless it is above the recovery point, where a crash can explain it.
func (p *SalvagePlan) add(base int64, damage Loss) {
	if damage.From >= p.DurableEnd {
		return
	}
	if len(p.Damage) == 0 {
		p.RecoveryPoint = base
	}
	p.Damage = append(p.Damage, damage)
}

// verifySegment returns the offset after the intact batches at the start of a segment, which must be below limit.
func (p *SalvagePlan) verifySegment(fsys vfs.FS, dir string, base, limit int64) (end int64, err error) {
	name := fileName(base, logExt)
	end = base
	err = surveyFile(fsys, filepath.Join(dir, name), name, true, func(e *Surveyed) error {
		if overlapsNext(&e.Entry, end, limit) { // Open accepts this only below the recovery point
			return fmt.Errorf("%s overlaps %s from byte %d on, as when it is restored after a split; "+
				"start the broker, and first do what gregor cluster scrub says about that",
				name, fileName(limit, logExt), e.Pos)
		}
		// No checksum covers the offsets.
		skipsPoint := end < p.DurableEnd && e.BaseOffset >= p.DurableEnd
		if e.LastOffset < end || e.LastOffset >= limit || e.Magic >= 2 && e.BaseOffset < end || skipsPoint {
			return &CorruptError{File: name, Pos: e.Pos, Err: fmt.Errorf("offset %d is out of order", e.LastOffset)}
		}
		end = e.LastOffset + 1
		return nil
	})
	return end, err
}

// overlapsNext reports whether e, which follows the offset end, has a plausible offset but reaches into the segment
// at limit.
func overlapsNext(e *batch.Entry, end, limit int64) bool {
	return e.LastOffset >= limit && (e.BaseOffset == end || e.BaseOffset == limit)
}

// SurveyLosses returns the losses that the last Open of a closed log has reported, and changes nothing. It uses FS, Dir
// and LogStart of o.
func SurveyLosses(o Options) ([]Loss, error) {
	bases, err := surveyBases(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	list, err := vfs.ReadFile(o.FS, filepath.Join(o.Dir, LossFile), maxLossFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s := &undecidedScan{Options: &o, losses: decodeLosses(string(list)), open: map[int64]bool{}}
	if err := s.readTierMark(bases); err != nil {
		return nil, err
	}
	for _, base := range bases {
		if s.markUpTo(base) {
			break
		}
		if err := s.readSegment(fileName(base, logExt)); err != nil {
			return nil, err
		}
	}
	for s.next < len(s.losses) {
		s.markUpTo(s.losses[s.next].From)
	}
	return s.losses, nil
}

// undecidedScan follows the transactions of a log to set Loss.Undecided, which LossFile does not store.
type undecidedScan struct {
	*Options
	losses []Loss
	next   int            // the first loss that is not yet reached
	open   map[int64]bool // the producers with an open transaction
	unsure bool           // some earlier batches cannot be read
}

func (s *undecidedScan) readTierMark(bases []int64) error {
	b, err := vfs.ReadFile(s.FS, filepath.Join(s.Dir, TierDir, tierMarkFile), maxEpochFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	mark, err := decodeTierMark(b)
	s.unsure = err != nil || len(bases) == 0 || len(s.losses) > 0 && s.losses[0].From < bases[0]
	if !s.unsure && mark.open.at >= bases[0] {
		for id := range mark.open.first {
			s.open[id] = true
		}
	}
	return nil
}

// markUpTo sets Undecided in the losses that begin at or below offset, and reports whether no loss is left.
func (s *undecidedScan) markUpTo(offset int64) (done bool) {
	for ; s.next < len(s.losses) && s.losses[s.next].From <= offset; s.next++ {
		m := &s.losses[s.next]
		m.Undecided = m.To != UnknownEnd && m.From > s.LogStart && (s.unsure || len(s.open) > 0)
	}
	return s.next == len(s.losses)
}

func (s *undecidedScan) readSegment(name string) error {
	path := filepath.Join(s.Dir, name)
	err := surveyFile(s.FS, path, name, false, func(e *Surveyed) error {
		if s.markUpTo(e.BaseOffset) {
			return ErrStop
		}
		if e.Magic < 2 {
			return nil
		}
		header, err := e.Bytes(batch.HeaderSize)
		if err != nil {
			return err
		}
		switch h, err := batch.ReadHeader(header); {
		case err != nil:
			s.unsure = true
		case h.Control():
			delete(s.open, h.ProducerID)
		case h.Transactional():
			s.open[h.ProducerID] = true
		}
		return nil
	})
	if _, damaged := errors.AsType[*CorruptError](err); damaged {
		s.unsure = true
		return nil
	}
	return err
}

// PlanLowerStart returns an error unless a closed log can start at offset instead of o.LogStart. It also uses FS and
// Dir of o. putBack restores the segments that Open has set aside, as far as they are needed. The lower start must be
// durable before that, or the next Open would delete them.
func PlanLowerStart(o Options, offset int64) (putBack func() error, err error) {
	bases, err := surveyBases(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	if _, err := o.FS.Stat(filepath.Join(o.Dir, TierDir)); err == nil {
		return nil, fmt.Errorf("%s is tiered, so the remote metadata decides where it starts", o.Dir)
	}
	if len(bases) == 0 {
		return nil, fmt.Errorf("%s has no segment; start the broker, and run gregor health", o.Dir)
	}
	if start := max(o.LogStart, bases[0]); offset > start {
		return nil, fmt.Errorf("%s starts at offset %d; to raise that, use gregor topic trim", o.Dir, start)
	}
	names, err := findBelowStart(&o, offset, bases[0])
	if err != nil {
		return nil, err
	}
	return func() error {
		for _, name := range names { // one at a time, so that a crash leaves no gap
			base, _, _ := parseFileName(name)
			if err := o.FS.Rename(filepath.Join(o.Dir, name), filepath.Join(o.Dir, fileName(base, logExt))); err != nil {
				return err
			}
			if err := o.FS.SyncDir(o.Dir); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// findBelowStart returns the files that lead from the segment at first down to offset without a gap, in that order.
func findBelowStart(o *Options, offset, first int64) (names []string, err error) {
	entries, err := o.FS.List(o.Dir)
	if err != nil {
		return nil, err
	}
	for _, e := range slices.Backward(entries) {
		base, ext, ok := parseFileName(e.Name())
		if ok && offset < first && base < first && strings.HasSuffix(ext, belowStartSuffix(first)) {
			names = append(names, e.Name())
			first = base
		}
	}
	if offset < first {
		return nil, fmt.Errorf("the segments of %s reach back only to offset %d without a gap; name that or a higher "+
			"offset instead of %d", o.Dir, first, offset)
	}
	return names, nil
}
