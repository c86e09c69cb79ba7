package clientview

import (
	"context"
	"slices"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/wire"
)

const askClients = relay.Question[Query, listing.Page[Client]]("clients.list")

// Query selects a page of connections.
type Query struct {
	listing.Query
	Application *string `json:"application,omitempty"` // as in Application.Name
	Principal   *string `json:"principal,omitempty"`
}

// Config is what the answer reads.
type Config struct {
	NodeID      int32
	Connections func() []wire.Connection
	Activity    *activity.Ledger
	Catalog     *replica.Catalog
}

// Register makes this broker answer the questions about clients.
func Register(r *relay.Registry, c Config) {
	relay.Answer(r, askClients, c.page)
	relay.Answer(r, askApplications, c.applications)
	relay.Answer(r, askTraffic, c.traffic)
	relay.AnswerWaiting(r, protocol.ClientTraffic,
		func(ctx context.Context, req api.Request, q protocol.TrafficQuery) (protocol.TrafficReport, error) {
			return c.report(ctx, r.Caller(req), q)
		})
}

func (c Config) clients(req api.Request) ([]Client, error) {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		return nil, err
	}
	connections := c.Connections()
	clients := make([]Client, len(connections))
	for i := range connections {
		clients[i] = newClient(c.NodeID, &connections[i])
	}
	return clients, nil
}

func (c Config) page(_ context.Context, req api.Request, q Query) (listing.Page[Client], error) {
	clients, err := c.clients(req)
	if err != nil {
		return listing.Page[Client]{}, err
	}
	names := make(applicationNames)
	return table().Page(slices.DeleteFunc(clients, func(c Client) bool {
		return q.Principal != nil && c.Principal != *q.Principal ||
			q.Application != nil && names.ofClient(&c) != *q.Application
	}), q.Query)
}

// Clients is a page of connections.
type Clients struct {
	listing.Page[Client]
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// List returns a page of the connections of all brokers. The search looks at the client id, the software, the
// principal, the address and the listener.
func List(ctx context.Context, c relay.Caller, q Query) (Clients, error) {
	replies, silent, err := relay.AskAll(ctx, c, askClients, q)
	if err != nil {
		return Clients{}, err
	}
	pages := make([]listing.Page[Client], len(replies))
	for i, r := range replies {
		pages[i] = r.Value
	}
	page, err := table().Merge(pages, q.Query)
	return Clients{page, silent}, err
}

func table() listing.Table[Client] {
	return listing.Table[Client]{
		Name: (*Client).name, Searched: (*Client).searched,
		Columns: map[string]func(*Client) listing.Value{
			"software":          func(c *Client) listing.Value { return listing.Text(c.software()) },
			"principal":         func(c *Client) listing.Value { return listing.Text(c.Principal) },
			"address":           func(c *Client) listing.Value { return listing.Text(c.Address) },
			"listener":          func(c *Client) listing.Value { return listing.Text(c.Listener) },
			"broker":            func(c *Client) listing.Value { return listing.Number(c.Broker) },
			"since":             func(c *Client) listing.Value { return listing.Number(c.Since.UnixMilli()) },
			"last_request_at":   func(c *Client) listing.Value { return listing.Number(c.LastRequestAt.UnixMilli()) },
			"bytes_in":          func(c *Client) listing.Value { return listing.Number(c.BytesIn) },
			"bytes_out":         func(c *Client) listing.Value { return listing.Number(c.BytesOut) },
			"produce_version":   func(c *Client) listing.Value { return listing.Number(c.ProduceVersion) },
			"fetch_version":     func(c *Client) listing.Value { return listing.Number(c.FetchVersion) },
			"converted_records": func(c *Client) listing.Value { return listing.Number(c.Converted) },
		},
	}
}
