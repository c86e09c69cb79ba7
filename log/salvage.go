package log

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// SalvagePlan describes a log with damage below its recovery point, which Open may refuse. Above the recovery point,
// Open sets damaged bytes aside and reports their offsets, so the plan lowers that point.
type SalvagePlan struct {
	// Damage has one range for each damaged segment, from its first damaged batch to its end.
	Damage []Loss
	// DurableEnd is the recovery point so far.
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

// surveyBases returns the base offsets of the segments in dir, in ascending order.
func surveyBases(fsys vfs.FS, dir string) (bases []int64, err error) {
	entries, err := fsys.List(dir)
	for _, e := range entries {
		if base, ext, ok := parseFileName(e.Name()); ok && ext == logExt {
			bases = append(bases, base)
		}
	}
	return bases, err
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
	file, err := fsys.OpenRead(filepath.Join(dir, name))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return 0, err
	}
	end = base
	_, err = SurveySegment(file, name, 0, size, true, func(pos int64, e batch.Entry) error {
		if overlapsNext(&e, end, limit) { // Open accepts this only below the recovery point
			return fmt.Errorf("%s overlaps %s from byte %d on, as when it is restored after a split; "+
				"start the broker, and first do what gregor cluster scrub says about that",
				name, fileName(limit, logExt), pos)
		}
		// No checksum covers the offsets.
		skipsPoint := end < p.DurableEnd && e.BaseOffset >= p.DurableEnd
		if e.LastOffset < end || e.LastOffset >= limit || e.Magic >= 2 && e.BaseOffset < end || skipsPoint {
			return &CorruptError{File: name, Pos: pos, Err: fmt.Errorf("offset %d is out of order", e.LastOffset)}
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
