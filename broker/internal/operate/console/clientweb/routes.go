package clientweb

import (
	"embed"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/clientview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/internal/protocol"
)

//go:embed templates
var files embed.FS

// Routes returns the JSON routes and the pages.
func Routes() []web.Route {
	p := pages{ui.NewTemplates(files, nil)}
	return []web.Route{
		web.Get(web.API+"/clients", asJSON(connections)),
		web.Get(web.API+"/clients/applications", asJSON(applications)),
		web.Get(web.API+"/clients/traffic", asJSON(traffic)),
		web.Get(web.API+"/clients/refusals", asJSON(refusals)),
		web.Get("/clients", p.applications),
		web.Get("/clients/connections", p.connections),
		web.Get("/clients/refusals", p.refusals),
	}
}

type pages struct{ templates *ui.Templates }

func (p pages) applications(w http.ResponseWriter, r *web.Request) error {
	// Bookmarks from when this page listed connections may sort by what only those have.
	onlyOfConnections := []string{"software", "address", "listener", "broker", "since", "produce_version", "fetch_version"}
	if slices.Contains(onlyOfConnections, strings.TrimPrefix(r.Param("sort"), "-")) {
		return p.connections(w, r)
	}
	var page struct {
		Connected clientview.Applications
		Busiest   protocol.TrafficReport
	}
	if err := relay.Together(
		func() (err error) { page.Connected, err = applications(r); return err },
		func() (err error) { page.Busiest, err = traffic(r); return err },
	); err != nil {
		return err
	}
	return p.templates.Render(w, r, "applications.html", ui.Page{
		Title: "Clients", Section: ui.Clients, Refresh: true, Data: page,
		Silent: relay.JoinUnreachable(page.Connected.Silent, page.Busiest.Silent),
	})
}

func (p pages) connections(w http.ResponseWriter, r *web.Request) error {
	list, err := connections(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "connections.html", ui.Page{
		Title: "Clients", Section: ui.Clients, Silent: list.Silent, Refresh: true, Data: list,
	})
}

func (p pages) refusals(w http.ResponseWriter, r *web.Request) error {
	list, err := refusals(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "refusals.html", ui.Page{
		Title: "Clients", Section: ui.Clients, Silent: list.Silent, Refresh: true, Data: list,
	})
}

func refusals(r *web.Request) (refusalview.Listed, error) {
	q, err := r.List()
	if err != nil {
		return refusalview.Listed{}, err
	}
	return refusalview.List(r.Context(), r.Caller, q)
}

func traffic(r *web.Request) (protocol.TrafficReport, error) {
	list, err := r.List()
	if err != nil {
		return protocol.TrafficReport{}, err
	}
	q := protocol.TrafficQuery{Topic: r.Param("topic"), Search: list.Search, Limit: list.Limit}
	switch span := r.Param("span"); span {
	case "", "5m":
	case "1h":
		q.LastMillis = protocol.OldestTraffic.Milliseconds()
	default:
		return protocol.TrafficReport{}, kafkaerr.New(kerr.InvalidRequest, "span=%.100q: must be 5m or 1h", span)
	}
	return clientview.Traffic(r.Context(), r.Caller, q)
}

func applications(r *web.Request) (clientview.Applications, error) {
	q, err := r.List()
	if err != nil {
		return clientview.Applications{}, err
	}
	return clientview.ListApplications(r.Context(), r.Caller, q)
}

func connections(r *web.Request) (clientview.Clients, error) {
	q, err := r.List()
	if err != nil {
		return clientview.Clients{}, err
	}
	given := func(name string) *string { // the empty name is that of an application too
		if !r.URL.Query().Has(name) {
			return nil
		}
		return new(r.Param(name))
	}
	return clientview.List(r.Context(), r.Caller,
		clientview.Query{Query: q, Application: given("application"), Principal: given("principal")})
}

func asJSON[T any](list func(*web.Request) (T, error)) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		answer, err := list(r)
		if err != nil {
			return err
		}
		return web.JSON(w, http.StatusOK, answer)
	}
}
