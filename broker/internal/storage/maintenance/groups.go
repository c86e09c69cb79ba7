package maintenance

import (
	"context"
	"math"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// KeepUnfinished is the verdict on a segment that a group of gregor.retention.groups has not finished.
const KeepUnfinished log.Verdict = "unfinished"

// Groups knows how far the groups of gregor.retention.groups have come.
type Groups interface {
	// Refresh asks the groups' coordinators, which takes a few seconds at most.
	Refresh(ctx context.Context)
	// Hold returns what a group needed of p at the last refresh. It must not block.
	Hold(p *replica.Partition, group string) Hold
}

// Hold is the part of a partition that retention keeps for one group.
type Hold struct {
	Group string
	From  int64 // 0 unless Basis is OffsetKnown or OffsetAtLoss
	Basis Basis
}

// Basis is what is known about the offset of a group.
type Basis int8

// With the first three, a group holds the whole partition.
const (
	OffsetUnknown   Basis = iota // the coordinator has not answered, or this replica is a follower
	OffsetMissing                // the group has never run or was deleted, or was named after its offset had expired
	OffsetBeyondEnd              // the offset does not belong to this log, as after an unclean election
	OffsetKnown
	OffsetAtLoss // the group has reached missing offsets, and needs them if their files are put back
)

// SetGroups must be called before Start, and before the first forecast.
func (m *Manager) SetGroups(g Groups) { m.groups = g }

// holds returns the hold of each group that conf names.
func (m *Manager) holds(p *replica.Partition, conf *config.Topic) (holds []Hold) {
	for _, group := range conf.RetentionGroups {
		h := m.groups.Hold(p, group)
		if missing := p.Log.FirstMissing(0); h.Basis == OffsetKnown && h.From >= missing {
			h.From, h.Basis = missing, OffsetAtLoss
		}
		holds = append(holds, h)
	}
	return holds
}

// firstUnfinished returns the first offset of p that one of the holds covers, or math.MaxInt64 if there are none.
func firstUnfinished(p *replica.Partition, holds []Hold) int64 {
	from := int64(math.MaxInt64)
	for _, h := range holds {
		from = min(from, max(h.From, p.Log.StartOffset()))
	}
	return from
}

// FirstUnfinished returns the first offset of p that a group holds, or math.MaxInt64.
func (m *Manager) FirstUnfinished(p *replica.Partition) int64 {
	return firstUnfinished(p, m.holds(p, p.Topic.Config()))
}

// keepUnfinished is the Keeper for gregor.retention.groups.
func (m *Manager) keepUnfinished(p *replica.Partition, conf *config.Topic, r log.Retention) log.Retention {
	if holds := m.holds(p, conf); len(holds) > 0 {
		return r.Keeping(firstUnfinished(p, holds), KeepUnfinished)
	}
	return r
}

// HeldBytes returns the size of the local segments that are beyond the retention, and that h keeps.
func (f *Forecast) HeldBytes(h Hold) (bytes int64) {
	for _, s := range f.overdue {
		if s.Next > h.From {
			bytes += s.Bytes
		}
	}
	return bytes
}

// addHolds completes a forecast with what the groups keep.
func (f *Forecast) addHolds(p *replica.Partition, holds []Hold) {
	f.Holds = holds
	for _, s := range f.Segments {
		if s.Verdict == KeepUnfinished {
			f.overdue = append(f.overdue, s)
		}
	}
	markKept(f.Segments, firstUnfinished(p, holds), KeepUnfinished)
}
