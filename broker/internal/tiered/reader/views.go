package reader

import (
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
)

// Metadata is what this broker knows of remote segments. Its methods do not block.
type Metadata interface {
	View(p *replica.Partition) (segments.View, error)
	// Refresh brings a view up to date soon.
	Refresh(p *replica.Partition)
}

// SegmentsOf returns the segments that belong to the history of each local replica.
func SegmentsOf(m Metadata) Segments { return views{m} }

type views struct{ Metadata }

func (v views) Find(p *replica.Partition, offset int64) (replica.RemoteSegment, bool, error) {
	view, err := v.View(p)
	if err != nil {
		return replica.RemoteSegment{}, false, err
	}
	s, found := view.Find(offset)
	if !found {
		v.Refresh(p)
	}
	if !found && offset < view.LogStart {
		// A power cut has taken back the local log start. The leader's next task raises it again.
		return replica.RemoteSegment{}, false, segments.ErrLoading
	}
	return replica.RemoteSegment{
		ID: s.ID, Start: s.Start, End: s.End + 1, Size: int64(s.Size), MaxTimestamp: s.MaxTimestamp, NoAborts: s.TxnIndexEmpty,
	}, found, nil
}

func (v views) CopiedEnd(p *replica.Partition) (int64, error) {
	view, err := v.View(p)
	if err != nil {
		return 0, err
	}
	return view.Highest() + 1, nil
}

// MayBeDeleted is always true on a follower, which learns of a deletion only afterwards.
func (views) MayBeDeleted(p *replica.Partition, s replica.RemoteSegment) bool {
	return !p.Leadership().IsLeader || s.End <= p.Log.StartOffset()
}
