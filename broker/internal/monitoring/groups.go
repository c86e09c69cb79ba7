package monitoring

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"gregor/broker/internal/groups"
	"gregor/broker/internal/lag"
)

// lagTimeout bounds the time that a scrape spends on lag. Prometheus gives up on a scrape after 10 seconds by default.
const lagTimeout = 2 * time.Second

// groupReport is what one scrape knows about groups.
type groupReport struct {
	groups []groupSummary // sorted by id
	lags   map[lag.Position]lag.Lag
}

type groupSummary struct {
	id      string
	state   string
	members int
	offsets []lag.Position
}

func readGroups(ctx context.Context, src *Sources, meter *lag.Meter) groupReport {
	var all []groupSummary
	src.Groups(func(g groups.Summary, offsets groups.Offsets) {
		s := groupSummary{id: g.ID, state: g.State, members: g.Members}
		for at, committed := range offsets {
			t := src.Catalog.ByName(at.Topic)
			if t == nil || committed.Offset < 0 {
				continue
			}
			if part := t.Partition(at.Number); part != nil {
				s.offsets = append(s.offsets, lag.Position{Partition: part, Offset: committed.Offset})
			}
		}
		all = append(all, s)
	})
	// A fixed order makes the series limit drop the same series in every scrape.
	slices.SortFunc(all, func(a, b groupSummary) int { return cmp.Compare(a.id, b.id) })
	var positions []lag.Position
	for i := range all {
		g := &all[i]
		slices.SortFunc(g.offsets, func(a, b lag.Position) int {
			p, q := a.Partition, b.Partition
			return cmp.Or(cmp.Compare(p.Topic.Name, q.Topic.Name), cmp.Compare(p.Index, q.Index))
		})
		positions = append(positions, g.offsets...)
	}
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	return groupReport{all, meter.Measure(ctx, positions)}
}

func (r groupReport) writeSummaries(p *page) {
	groups := admit(p, r.groups, 3)
	members := p.gauge("gregor_group_members", "Members of a group.")
	for _, g := range groups {
		members.add(labels("group", g.id), int64(g.members))
	}
	state := p.gauge("gregor_group_state", "Always 1, with the current state of a group as a label.")
	for _, g := range groups {
		state.add(labels("group", g.id, "state", g.state), 1)
	}
	maxLag := p.gauge("gregor_group_max_lag_seconds", "Largest gregor_group_lag_seconds of a group.")
	for _, g := range groups {
		oldest := time.Duration(-1)
		for _, at := range g.offsets {
			if l := r.lags[at]; l.HasAge {
				oldest = max(oldest, l.Age)
			}
		}
		if oldest >= 0 {
			maxLag.addFloat(labels("group", g.id), oldest.Seconds())
		}
	}
}

func (r groupReport) writeOffsets(p *page) {
	var offsets []labeled[lag.Position]
	var unmeasured int64
	for _, g := range r.groups {
		for _, at := range g.offsets {
			unmeasured += oneIf(!r.lags[at].HasAge)
		}
		for _, at := range admit(p, g.offsets, 3) {
			part := at.Partition
			l := labels("group", g.id, "topic", part.Topic.Name, "partition", strconv.Itoa(int(part.Index)))
			offsets = append(offsets, labeled[lag.Position]{l, at})
		}
	}
	p.gauge("gregor_group_unmeasured_offsets", "Committed offsets whose lag in seconds is unknown.").set(unmeasured)
	addEach(p.gauge("gregor_group_offset", "Committed offset of a group."),
		offsets, func(at lag.Position) int64 { return at.Offset })
	records := p.gauge("gregor_group_lag", "Offsets from the next record to read up to the last stable offset.")
	for _, o := range offsets {
		if l, ok := r.lags[o.item]; ok {
			records.add(o.labels, l.Records)
		}
	}
	seconds := p.gauge("gregor_group_lag_seconds", "Age of the next batch to read, or 0 if there is none.")
	for _, o := range offsets {
		if l := r.lags[o.item]; l.HasAge {
			seconds.addFloat(o.labels, l.Age.Seconds())
		}
	}
}
