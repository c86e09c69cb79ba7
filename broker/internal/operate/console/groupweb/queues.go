package groupweb

import (
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/backlog"
)

func readQueues(r *web.Request) (backlog.Listing, error) {
	q, err := r.List()
	if err != nil {
		return backlog.Listing{}, err
	}
	return backlog.List(r.Context(), r.Caller, q)
}

func listQueues(w http.ResponseWriter, r *web.Request) error {
	queues, err := readQueues(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, queues)
}

func (p pages) queues(w http.ResponseWriter, r *web.Request) error {
	queues, err := readQueues(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "queues.html", ui.Page{
		Title: "Queues", Section: ui.Groups, Crumbs: []ui.Link{{Text: "Groups", URL: "/groups"}},
		Silent: queues.Silent, Refresh: true, Data: queues,
	})
}
