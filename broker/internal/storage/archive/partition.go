package archive

import (
	"context"
	"errors"
)

// Partition is what has been found of one partition, from any number of brokers.
type Partition struct {
	Origin
	Segments []*Segment // by first offset; they may overlap
}

// Range returns the offsets from the first segment to the last.
func (p *Partition) Range() (r Range) {
	for i, s := range p.Segments {
		if i == 0 {
			r.From = s.From
		}
		r.Next = max(r.Next, s.Next)
	}
	return r
}

// Gaps returns the parts of r that no segment has.
func (p *Partition) Gaps(r Range) (gaps []Range) {
	for _, s := range p.Segments {
		if s.From > r.From && r.From < r.Next {
			gaps = append(gaps, Range{r.From, min(s.From, r.Next)})
		}
		r.From = max(r.From, s.Next)
	}
	if r.From < r.Next {
		gaps = append(gaps, r)
	}
	return gaps
}

// Conflicts returns the pairs of segments that have the same offsets and different content. Read uses the first of
// each. It reads no file; Divergences also compares segments that only overlap.
func (p *Partition) Conflicts() (pairs [][2]*Segment) {
	first := map[Range]*Segment{}
	for _, s := range p.Segments {
		if other := first[s.Range]; other == nil {
			first[s.Range] = s
		} else if other.Checksum != s.Checksum {
			pairs = append(pairs, [2]*Segment{other, s})
		}
	}
	return pairs
}

// Visitor receives what Read finds, in the order of the offsets. An error from one of its functions ends the reading.
type Visitor struct {
	Batch func(*Batch) error
	// Problem is a segment that is damaged or cannot be read. Read goes on with another copy, if there is one.
	Problem func(error) error
	// Gap is offsets that no segment could supply.
	Gap func(Range) error
}

// errEnough ends a scan at the visitor's wish, or at the end of the range.
var errEnough = errors.New("no more batches are wanted")

// Read visits each offset of r once. It reports no gaps before the first segment or after the last.
func (p *Partition) Read(ctx context.Context, r Range, v Visitor) (err error) {
	whole := p.Range()
	r = Range{max(r.From, whole.From), min(r.Next, whole.Next)}
	for _, s := range p.Segments {
		if s.From >= r.Next || r.From >= r.Next {
			break
		}
		if s.Next <= r.From {
			continue
		}
		if s.From > r.From {
			if err := v.Gap(Range{r.From, s.From}); err != nil {
				return err
			}
			r.From = s.From
		}
		if r.From, err = s.read(ctx, r, v); err != nil {
			return err
		}
	}
	if r.From < r.Next {
		return v.Gap(r)
	}
	return nil
}

// read visits the batches of s within r, and returns the first offset that it could not supply.
func (s *Segment) read(ctx context.Context, r Range, v Visitor) (next int64, err error) {
	problem := s.scan(ctx, func(b *Batch) error {
		if b.LastOffset < r.From {
			return nil
		}
		b.From, r.From = r.From, b.LastOffset+1
		if err = v.Batch(b); err != nil || r.From >= r.Next && r.From < s.Next {
			return errEnough
		}
		return nil
	})
	switch {
	case problem == nil:
		return s.Next, nil
	case problem == errEnough:
		return r.From, err
	case ctx.Err() != nil:
		return r.From, context.Cause(ctx)
	}
	return r.From, v.Problem(problem)
}
