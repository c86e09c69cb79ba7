package clientview

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/protocol"
)

// MaxApplications limits the connected applications that one broker reports.
const MaxApplications = 2000

// askApplications takes the text to search for.
const askApplications = relay.Question[string, brokerApplications]("clients.applications")

// Application is the connections of one principal whose client ids differ only in numbers and UUIDs.
type Application struct {
	Name        string `json:"application"`
	Principal   string `json:"principal"`
	Connections int    `json:"connections"`
	// Software and Hosts are sorted, and have only the first activity.MaxNamed.
	Software      []string  `json:"software"`
	Hosts         []string  `json:"hosts"`
	LastRequestAt time.Time `json:"last_request_at,omitzero"`
	// The sums are those of the connections that are open now.
	BytesIn   int64 `json:"bytes_in"`
	BytesOut  int64 `json:"bytes_out"`
	Converted int64 `json:"converted_records"`
}

// Applications is a page of applications.
type Applications struct {
	listing.Page[Application]
	// Truncated reports that a broker has more than MaxApplications, and has left out those with the fewest connections.
	Truncated bool                `json:"truncated"`
	Silent    []relay.Unreachable `json:"silent_brokers"`
}

type brokerApplications struct {
	Items     []Application
	Truncated bool
}

// ListApplications returns a page of the applications that are connected to any broker. The search selects their
// connections, as in List.
func ListApplications(ctx context.Context, c relay.Caller, q listing.Query) (Applications, error) {
	replies, silent, err := relay.AskAll(ctx, c, askApplications, q.Search)
	if err != nil {
		return Applications{}, err
	}
	out, all := Applications{Silent: silent}, make(applications)
	for _, r := range replies {
		out.Truncated = out.Truncated || r.Value.Truncated
		for _, a := range r.Value.Items {
			all.add(a)
		}
	}
	q.Search = ""
	out.Page, err = listing.Table[Application]{
		Name: func(a *Application) string { return a.Name + "\x00" + a.Principal },
		Columns: map[string]func(*Application) listing.Value{
			"principal":         func(a *Application) listing.Value { return listing.Text(a.Principal) },
			"connections":       func(a *Application) listing.Value { return listing.Number(a.Connections) },
			"last_request_at":   func(a *Application) listing.Value { return listing.Number(a.LastRequestAt.UnixMilli()) },
			"bytes_in":          func(a *Application) listing.Value { return listing.Number(a.BytesIn) },
			"bytes_out":         func(a *Application) listing.Value { return listing.Number(a.BytesOut) },
			"converted_records": func(a *Application) listing.Value { return listing.Number(a.Converted) },
		},
	}.Page(all.list(), q)
	return out, err
}

// applications sends whole sums, and not a page: an application's rank depends on its connections to the other brokers.
func (c Config) applications(_ context.Context, req api.Request, search string) (brokerApplications, error) {
	clients, err := c.clients(req)
	if err != nil {
		return brokerApplications{}, err
	}
	all, names, search := make(applications), make(applicationNames), strings.ToLower(search)
	for i := range clients {
		if client := &clients[i]; search == "" || strings.Contains(strings.ToLower(client.searched()), search) {
			all.add(client.asApplication(names.ofClient(client)))
		}
	}
	items := all.list()
	slices.SortFunc(items, func(a, b Application) int {
		return cmp.Or(b.Connections-a.Connections, cmp.Compare(a.Name, b.Name), cmp.Compare(a.Principal, b.Principal))
	})
	return brokerApplications{items[:min(len(items), MaxApplications)], len(items) > MaxApplications}, nil
}

func (c *Client) asApplication(name string) Application {
	a := Application{
		Name: name, Principal: c.Principal, Connections: 1, Software: []string{}, Hosts: []string{c.Address},
		LastRequestAt: c.LastRequestAt, BytesIn: c.BytesIn, BytesOut: c.BytesOut, Converted: c.Converted,
	}
	if address, err := netip.ParseAddrPort(c.Address); err == nil {
		a.Hosts[0] = address.Addr().String()
	}
	if c.Software != "" {
		a.Software = []string{c.software()}
	}
	return a
}

// applications has the sums by name and principal.
type applications map[[2]string]*Application

func (all applications) add(part Application) {
	key := [2]string{part.Name, part.Principal}
	a := all[key]
	if a == nil {
		all[key] = &part
		return
	}
	a.Connections += part.Connections
	a.BytesIn, a.BytesOut, a.Converted = a.BytesIn+part.BytesIn, a.BytesOut+part.BytesOut, a.Converted+part.Converted
	a.Software, a.Hosts = activity.FirstOfBoth(a.Software, part.Software), activity.FirstOfBoth(a.Hosts, part.Hosts)
	if part.LastRequestAt.After(a.LastRequestAt) {
		a.LastRequestAt = part.LastRequestAt
	}
}

func (all applications) list() []Application {
	list := make([]Application, 0, len(all))
	for _, a := range all {
		list = append(list, *a)
	}
	return list
}

// applicationNames remembers the application of each client id, since most ids have several connections.
type applicationNames map[string]string

// ofClient makes one application of the brokers, which use several client ids among themselves.
func (names applicationNames) ofClient(c *Client) string {
	if c.Software == protocol.SoftwareName && c.SoftwareVersion != "cli" || c.ClientID == "gregor-quorum" {
		return "gregor brokers"
	}
	return names.of(c.ClientID)
}

func (names applicationNames) of(clientID string) string {
	name, ok := names[clientID]
	if !ok {
		name = activity.ApplicationOf(clientID)
		names[clientID] = name
	}
	return name
}
