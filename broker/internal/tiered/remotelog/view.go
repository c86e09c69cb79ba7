package remotelog

import (
	"cmp"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
)

func (s *Service) find(r *replica.Partition) *partition { return (*s.partitions.Load())[r] }

// View returns the remote segments of a local replica, or segments.ErrLoading. It may lack the newest copies, so a
// reader that misses a segment calls Refresh and tries again later.
func (s *Service) View(r *replica.Partition) (segments.View, error) { return s.find(r).view() }

func (p *partition) view() (segments.View, error) {
	if p != nil {
		if set := p.journal.Known().Set; set != nil {
			return segments.View{Set: set, Lineage: p.lineage()}, nil
		}
	}
	return segments.View{}, segments.ErrLoading
}

// newest returns the highest offset that is known to be copied, or -1.
func (p *partition) newest() int64 {
	if v, err := p.view(); err == nil {
		return v.Highest()
	}
	return -1
}

// Refresh has the view of a replica brought up to date soon.
func (s *Service) Refresh(r *replica.Partition) {
	if p := s.find(r); p != nil {
		p.wanted.Store(true)
	}
}

// recordedBelow returns the first local offset that is not recorded as copied, or 0 unless the view is current.
func (p *partition) recordedBelow() int64 {
	known := p.journal.Known()
	current := known.Err == nil && !known.At.Before(p.since)
	if p.session != nil {
		// A full disk must be able to make room before it can store the claim. Only a purge could be in flight, and
		// take away a copy above the log start.
		current = p.session.Claimed() || current && p.session.SameLog() && !p.afterPurge
	}
	v, err := p.view()
	if !current || err != nil || v.Deleted || !p.role.enabled || p.Err() != nil {
		return 0
	}
	return v.FirstMissing(p.replica.Log.LocalStart())
}

// Status is the state of a tiered partition. Only the leader knows what is pending.
type Status struct {
	RemoteBytes    int64
	RemoteSegments int
	// PendingBytes and PendingSegments count the closed segments that are not copied.
	PendingBytes    int64
	PendingSegments int
	// PendingSince is when this leader first saw the oldest of them due. It is zero while copying is disabled, and
	// until the copy lag is reached.
	PendingSince time.Time
	// Err says why the partition's work fails, or what has happened to its records or could.
	Err error
	// Risk is the part of Err that is about the records. The supervisor reports the rest.
	Risk error
	// Missing names the offsets above the log start that neither tier is known to have.
	Missing error
}

// Status returns the zero value for a partition that is not tiered, and for a nil Service.
func (s *Service) Status(r *replica.Partition) (status Status) {
	if s == nil {
		return status
	}
	p := s.find(r)
	if p == nil {
		return status
	}
	known := p.journal.Known()
	if known.Set != nil {
		status.RemoteBytes, status.RemoteSegments = known.Set.Bytes, len(known.Set.Finished)
	}
	missing := p.missingWhileOff(known)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.role.enabled {
		status.PendingBytes, status.PendingSegments, status.PendingSince = p.work.Bytes, p.work.Segments, p.work.Since
	}
	status.Missing = cmp.Or(p.work.Missing, missing)
	status.Risk = cmp.Or(status.Missing, p.work.Restarted)
	status.Err = cmp.Or(cmp.Or(p.errs[:]...), status.Risk, known.Err)
	if status.Err == nil && p.role.enabled && p.role.leads {
		status.Risk = s.metadata.CheckReplicas(p.id, len(r.Leadership().Replicas))
		status.Err = status.Risk
	}
	return status
}

// Totals count since the start of the broker.
type Totals struct {
	CopiedSegments, CopiedBytes, DeletedSegments int64
	CopyFailures, DeleteFailures                 int64
}

// Totals returns the counters.
func (s *Service) Totals() Totals {
	return Totals{
		s.shared.CopiedSegments.Load(), s.shared.CopiedBytes.Load(), s.shared.DeletedSegments.Load(),
		s.failures[copying].Load(), s.failures[deleting].Load(),
	}
}
