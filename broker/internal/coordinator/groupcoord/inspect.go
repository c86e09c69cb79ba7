package groupcoord

import (
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Activity is a copy of what the coordinator knows about the heartbeats and rebalances of a group.
type Activity struct {
	grouphistory.Status
	History grouphistory.Log

	// At is when the copy was made, and Loaded is when the coordinator began to serve the group's partition.
	At, Loaded group.Instant
}

// Activity returns the group's heartbeats and rebalances.
func (v View) Activity() Activity {
	m, at := v.m, v.m.shard.Now()
	a := Activity{History: m.History().Clone(), At: at, Loaded: m.shard.loadedAt}
	if m.modern != nil {
		a.Status = m.modern.Status(at)
	} else {
		a.Status = m.classic.Status(at)
	}
	return a
}

// Commit is the committed offset of a partition, and how it has moved.
type Commit struct {
	grouphistory.Point
	grouphistory.Tracker
	// InTransaction says that an open transaction has committed another offset.
	InTransaction bool
	// HasEpoch says that the commit has a leader epoch, which a client takes from the records that it has read.
	HasEpoch bool
}

// Commits yields the committed offsets with their progress.
func (v View) Commits(yield func(group.Partition, Commit) bool) {
	for p, o := range v.m.AllCommitted {
		commit := Commit{
			Point: grouphistory.Point{Offset: o.Offset, At: o.Committed}, Tracker: v.m.Progress(p),
			InTransaction: v.m.Unstable(p), HasEpoch: o.LeaderEpoch >= 0,
		}
		if !yield(p, commit) {
			return
		}
	}
}
