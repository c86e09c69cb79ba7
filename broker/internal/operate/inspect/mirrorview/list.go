package mirrorview

import (
	"context"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/protocol/mirrorapi"
)

// Mirrors is all links, and one page of their topics.
type Mirrors struct {
	listing.Page[Topic]
	Links []mirrorapi.Link `json:"links"` // without their topics
}

// Topic is a topic of a link.
type Topic struct {
	Link string `json:"link"`
	mirrorapi.Topic
}

// Copied returns how many of the source's records are here. The lag must be known.
func (t Topic) Copied() int64 { return t.Records - t.Lag }

// Visible reports whether there are links that the user may see. It asks no other broker.
func Visible(ctx context.Context, c relay.Caller) bool {
	visible, _ := relay.Ask(ctx, c, c.Cluster().Self, control.VisibleQuestion, struct{}{})
	return visible
}

// List returns the links, and the topics that the user may describe.
func List(ctx context.Context, c relay.Caller, q listing.Query) (Mirrors, error) {
	report, err := relay.Ask(ctx, c, c.Cluster().Self, control.StatusQuestion, mirrorapi.StatusRequest{})
	if err != nil {
		return Mirrors{}, err
	}
	var rows []Topic
	for i, l := range report.Links {
		for _, t := range l.Topics {
			rows = append(rows, Topic{l.Name, t})
		}
		report.Links[i].Topics = nil
	}
	page, err := listing.Table[Topic]{
		Name:     func(t *Topic) string { return t.Name + " " + t.Link },
		Searched: func(t *Topic) string { return t.Name + " " + t.Link + " " + string(t.State) },
		Columns: map[string]func(*Topic) listing.Value{
			"state":  func(t *Topic) listing.Value { return listing.Text(string(t.State)) },
			"lag":    func(t *Topic) listing.Value { return listing.Number(t.Lag) },
			"lag_ms": func(t *Topic) listing.Value { return listing.Number(t.LagMs) },
		},
	}.Page(rows, q)
	return Mirrors{page, report.Links}, err
}
