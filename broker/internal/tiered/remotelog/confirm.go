package remotelog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/copier"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
)

// A record says that a copy was complete once. Since then a lifecycle rule may have removed it, or the store may have
// been replaced by an older copy. So each replica looks at the objects just before it deletes its own segments.

const (
	// confirmedFor is how long such a look counts.
	confirmedFor = 30 * time.Second
	// It covers only the oldest local segments, up to either limit, so that its cost does not grow with the disk.
	confirmSegments = 64
	confirmBytes    = 4 << 30
)

// confirmation says that this broker has seen the objects of a range of offsets at about a time.
type confirmation struct {
	from, below int64
	at          time.Time
}

// CopiedBelow returns the offset below which the local segments of a replica may be deleted now. If more is recorded as
// copied, it has the next objects looked at, after which local retention is woken.
func (s *Service) CopiedBelow(r *replica.Partition) int64 {
	p := s.find(r)
	if _, outage := s.config.Store.Outage(); p == nil || outage != nil {
		return 0
	}
	recorded, confirmed := p.recordedBelow(), p.confirmation().below
	if confirmed < recorded && !p.unconfirmed.Swap(true) {
		s.confirmations.Check()
	}
	return min(recorded, confirmed)
}

// Confirming reports whether the oldest local segment of a replica only waits for a look at its objects.
func (s *Service) Confirming(r *replica.Partition) bool {
	p := s.find(r)
	if _, outage := s.config.Store.Outage(); p == nil || outage != nil {
		return false
	}
	waits := p.freesSegment(p.recordedBelow()) && !p.freesSegment(p.confirmation().below)
	p.mu.Lock()
	defer p.mu.Unlock()
	return waits && p.errs[confirming] == nil
}

// freesSegment reports whether a whole local segment lies below an offset.
func (p *partition) freesSegment(below int64) bool {
	return p.replica.Log.SegmentAt(below).Base() > p.replica.Log.LocalStart()
}

// confirmation returns the one that counts, which may be empty.
func (p *partition) confirmation() confirmation {
	start, c := p.replica.Log.LocalStart(), p.confirmed.Load()
	if c == nil || start < c.from || start >= c.below || time.Since(c.at) > confirmedFor {
		return confirmation{start, start, time.Now()}
	}
	return *c
}

func (s *Service) planConfirmations(context.Context) (due []*partition, _ error) {
	_, outage := s.config.Store.Outage()
	if s.wasAway && outage == nil {
		s.config.Maintenance.CheckLocalRetention()
	}
	s.wasAway = outage != nil
	for _, p := range *s.partitions.Load() {
		if outage != nil {
			p.confirmed.Store(nil) // the store may come back with other contents
		} else if p.unconfirmed.Load() {
			due = append(due, p)
		}
	}
	return due, nil
}

func (s *Service) confirm(ctx context.Context, p *partition) (copier.Outcome, error) {
	p.unconfirmed.Store(false)
	advanced, err := p.confirmNext(ctx)
	if err != nil {
		p.unconfirmed.Store(true)
		p.wanted.Store(true) // the segment may have expired
	}
	return s.outcome(ctx, p, confirming, advanced, err)
}

// confirmNext looks at the objects of one more segment.
func (p *partition) confirmNext(ctx context.Context) (advanced bool, err error) {
	v, err := p.view()
	if err != nil {
		return false, err
	}
	c, count, bytes := p.confirmation(), 0, int64(0)
	for segment := range v.From(p.replica.Log.LocalStart()) {
		enough := (count >= confirmSegments || bytes >= confirmBytes) && p.freesSegment(c.below)
		if segment.Start > c.below || segment.Clipped || enough {
			break
		}
		if count, bytes = count+1, bytes+int64(segment.Size); segment.End < c.below {
			continue
		}
		err := layout.Probe(ctx, p.service.config.Store, p.id.Name(segment))
		if err == nil {
			if !p.freesSegment(c.below) { // one local segment may have been copied in any number of pieces
				c.at = time.Now()
			}
			c.below = segment.End + 1
			p.confirmed.Store(&c)
			// On a slow store the first look expires before the last, and going on would never end.
			return time.Since(c.at) < confirmedFor, nil
		}
		if !errors.Is(err, objectstore.ErrNotFound) && !errors.Is(err, objectstore.ErrDamaged) {
			return false, err
		}
		if p.session != nil && p.session.CopyAgain(ctx, segment, err) {
			return false, nil
		}
		return false, fmt.Errorf("the store has lost offsets %d to %d; put the object back, or delete the records "+
			"below %d: %w", segment.Start, segment.End, segment.End+1, err)
	}
	return false, nil
}
