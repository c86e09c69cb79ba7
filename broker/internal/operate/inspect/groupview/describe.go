package groupview

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
)

// Detail is a Group with one page of its members and one of its partitions.
type Detail struct {
	Summary
	Assignor   string                  `json:"assignor"`
	Members    listing.Page[Member]    `json:"members"`
	Partitions listing.Page[Partition] `json:"partitions"`
	Silent     []relay.Unreachable     `json:"silent_brokers"`
}

type detailQuery struct {
	ID                  rawID
	Members, Partitions listing.Query
}

// Describe returns a group. Partitions are searched by topic, and have the columns lag and lag_ms.
func Describe(ctx context.Context, c relay.Caller, id string, members, partitions listing.Query) (Detail, error) {
	d, err := AskCoordinator(ctx, c, id, askDescribe, detailQuery{rawID(id), members, partitions}, relay.GatherTimeout)
	d.ID = id // JSON has replaced what is not UTF-8
	return d, err
}

func (s *Source) describe(ctx context.Context, req api.Request, q detailQuery) (Detail, error) {
	g, err := s.newSurvey(req).readGroup(ctx, req, string(q.ID), nil)
	if err != nil {
		return Detail{}, err
	}
	d := Detail{Summary: g.Summary, Assignor: g.Assignor, Silent: g.Silent}
	d.Members, err = listing.Table[Member]{Name: func(m *Member) string { return m.ID }}.Page(g.Members, q.Members)
	if err != nil {
		return Detail{}, err
	}
	d.Partitions, err = listing.Table[Partition]{
		// A space sorts before every character of a topic's name.
		Name:     func(p *Partition) string { return fmt.Sprintf("%s %010d", p.Topic, p.Partition) },
		Searched: func(p *Partition) string { return p.Topic },
		Columns: map[string]func(*Partition) listing.Value{
			"lag":    func(p *Partition) listing.Value { return listing.Number(p.column("lag")) },
			"lag_ms": func(p *Partition) listing.Value { return listing.Number(p.column("lag_ms")) },
		},
	}.Page(g.Partitions, q.Partitions)
	return d, err
}
