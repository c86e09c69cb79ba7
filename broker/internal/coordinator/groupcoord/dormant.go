package groupcoord

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/replication/replica"
)

// A consumer without an offset skips all that waits for it. So unless offsets.retention.minutes is set, the offsets of a
// named group outlast their retention. They are then dormant: health ignores them, and they expire only if there are
// too many. Nothing of this is stored.

const (
	// maxDormantBytes bounds the memory of a broker's dormant offsets and their groups. Names that are made from host
	// names do not look generated, so there can be any number of such groups.
	maxDormantBytes = 64 << 20
	// groupBytes and offsetBytes estimate the memory of an empty group and of an offset, without their strings.
	groupBytes  = 8 << 10
	offsetBytes = 512
	// boundsTimeout limits the wait for the leaders of the partitions with dormant offsets.
	boundsTimeout = 10 * time.Second
)

// outlasts reports whether an offset becomes dormant at the end of its retention.
func (m *machine) outlasts(p group.Partition) bool {
	c := m.shard.c
	if !c.keepsNamed || c.config.Catalog.ByName(p.Topic) == nil {
		return false
	}
	o, visible := m.Committed(p)
	return visible && o.Expires < 0 && !grouphistory.IsGenerated(m.ID()) // a client can ask for a retention of its own
}

// dormantOffsets yields the dormant offsets, each with the end of its retention.
func (m *machine) dormantOffsets(yield func(group.Partition, int64) bool) {
	now := m.shard.c.config.Earliest().UnixMilli()
	for p, end := range m.AllExpiries {
		if now < end || !m.isReleased(p.Topic, now) || !m.outlasts(p) {
			continue
		}
		if !yield(p, end) {
			return
		}
	}
}

// DormantTopics returns the topics in which the group's offsets have outlasted their retention.
func (v View) DormantTopics() (topics map[string]bool) {
	for p := range v.m.dormantOffsets {
		if topics == nil {
			topics = make(map[string]bool)
		}
		topics[p.Topic] = true
	}
	return topics
}

// dormantGroup is a group with dormant offsets.
type dormantGroup struct {
	slot      *slot
	bytes     int64
	since     int64 // the latest end of a retention
	positions []lag.Position
	unread    bool // it has unread records, or that is not known
}

func (m *machine) asDormant(s *slot) dormantGroup {
	g := dormantGroup{slot: s, bytes: int64(groupBytes + len(m.ID()))}
	for p, end := range m.dormantOffsets {
		o, _ := m.Committed(p)
		g.bytes += int64(offsetBytes + len(o.Metadata))
		g.since = max(g.since, end)
		at := lag.Position{Offset: o.Offset}
		if t := m.shard.c.config.Catalog.ByName(p.Topic); t != nil {
			at.Partition = t.Partition(p.Number)
		}
		g.positions = append(g.positions, at)
	}
	return g
}

// boundDormant chooses the groups whose dormant offsets expire to make room: first those that have read everything, and
// among equals the oldest.
func (c *Coordinator) boundDormant(ctx context.Context, groups []dormantGroup) {
	excess := -c.dormantLimit.Load()
	for _, g := range groups {
		excess += g.bytes
	}
	if excess > 0 {
		c.findUnread(ctx, groups)
		slices.SortFunc(groups, compareDormant)
	}
	for _, g := range groups {
		chosen := excess > 0
		excess -= g.bytes
		g.slot.Event(func(m *machine, at group.Instant) group.Effects {
			if !chosen {
				m.forgetAt = 0
				return group.Effects{}
			}
			m.scheduleForgetting(g.unread)
			return m.expire(at)
		})
	}
}

func compareDormant(a, b dormantGroup) int {
	switch {
	case a.unread == b.unread:
		return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.slot.Key, b.slot.Key))
	case a.unread:
		return 1
	}
	return -1
}

// scheduleForgetting lets the dormant offsets expire. With unread records, health first warns for as long as it does
// before any other expiry.
func (m *machine) scheduleForgetting(unread bool) {
	c := m.shard.c
	now := c.config.Earliest()
	switch {
	case !unread:
		m.forgetAt = now.UnixMilli()
	case m.forgetAt == 0:
		m.forgetAt = now.Add(c.warningTime()).UnixMilli()
		c.config.Logger.Warn("too many groups are stopped, so one that may have unread records will lose its offsets",
			"group", m.ID(), "at", time.UnixMilli(m.forgetAt).UTC())
	}
}

// findUnread asks the leaders which of the groups have unread records.
func (c *Coordinator) findUnread(ctx context.Context, groups []dormantGroup) {
	var partitions []*replica.Partition
	for _, g := range groups {
		for _, at := range g.positions {
			partitions = append(partitions, at.Partition)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, boundsTimeout)
	defer cancel()
	ends := lag.HighWatermarks(ctx, c.config.Peers, partitions)
	starts := lag.LogStarts(ctx, c.config.Peers, partitions)
	for i := range groups {
		groups[i].unread = slices.ContainsFunc(groups[i].positions, func(at lag.Position) bool {
			end, known := ends[at.Partition]
			return !known || max(at.Offset, starts[at.Partition].Offset) < end.Offset
		})
	}
}
