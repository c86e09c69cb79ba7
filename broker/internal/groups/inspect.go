package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/group"
	"gregor/broker/internal/progress"
	"gregor/broker/internal/rebalancelog"
	"gregor/broker/internal/sharestate"
)

// Inspection is a copy of what the coordinator knows about the members, rebalances and commits of a group.
type Inspection struct {
	Summary
	rebalancelog.Status
	History rebalancelog.Log
	Commits map[group.Partition]Commit

	// At is when the copy was made, and Loaded is how long the coordinator had been serving the group's partition then.
	At     group.Instant
	Loaded time.Duration
}

// Commit is the committed offset of a partition, and how it has moved.
type Commit struct {
	progress.Point
	progress.Tracker
	// InTransaction says that an open transaction has committed another offset.
	InTransaction bool
}

// Inspect returns the Inspection of a group. It checks no rights.
func (c *Coordinator) Inspect(id string) (in Inspection, err *kerr.Error) {
	p, err := c.Find(id)
	switch {
	case err != nil:
	case p.Read(id, func(m *machine) { in = m.inspect() }):
	case p.Resigned():
		err = kerr.NotCoordinator
	default:
		err = kerr.GroupIDNotFound
	}
	return in, err
}

// InspectAll yields the Inspection of every loaded group. It holds no lock while it yields.
func (c *Coordinator) InspectAll(yield func(Inspection) bool) {
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, s := range p.Slots() {
			var in Inspection
			if s.Read(func(m *machine) { in = m.inspect() }) && !yield(in) {
				return
			}
		}
	}
}

func (m *machine) inspect() Inspection {
	at := m.shard.Now()
	in := Inspection{
		Summary: m.summary(), History: m.History().Clone(), Commits: make(map[group.Partition]Commit),
		At: at, Loaded: at.Timer - m.shard.loadedAt,
	}
	if m.modern != nil {
		in.Status = m.modern.Status(at)
	} else {
		in.Status = m.classic.Status(at)
	}
	for p, o := range m.AllCommitted {
		in.Commits[p] = Commit{progress.Point{Offset: o.Offset, At: o.Committed}, m.Progress(p), m.Unstable(p)}
	}
	return in
}

// ShareOffsetsOf is ShareOffsets for one group.
func (c *Coordinator) ShareOffsetsOf(ctx context.Context, id string) []ShareOffset {
	var keys []sharestate.Key
	if err := c.readShareGroup(id, func(g *shareGroup) { keys = g.appendKeys(nil) }); err != nil {
		return nil
	}
	return c.readShareOffsets(ctx, keys)
}
