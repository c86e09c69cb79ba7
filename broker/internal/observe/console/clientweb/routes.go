package clientweb

import (
	"embed"
	"net/http"

	"gregor/broker/internal/observe/console/ui"
	"gregor/broker/internal/observe/console/web"
	"gregor/broker/internal/observe/inspect/clientview"
)

//go:embed templates
var files embed.FS

// Routes returns the JSON route and the page.
func Routes() []web.Route {
	templates := ui.NewTemplates(files, nil)
	page := func(w http.ResponseWriter, r *web.Request) error {
		clients, err := list(r)
		if err != nil {
			return err
		}
		return templates.Render(w, r, "list.html", ui.Page{
			Title: "Clients", Section: ui.Clients, Silent: clients.Silent, Refresh: true, Data: clients,
		})
	}
	return []web.Route{web.Get(web.API+"/clients", listJSON), web.Get("/clients", page)}
}

func list(r *web.Request) (clientview.Clients, error) {
	q, err := r.List()
	if err != nil {
		return clientview.Clients{}, err
	}
	return clientview.List(r.Context(), r.Caller, q)
}

func listJSON(w http.ResponseWriter, r *web.Request) error {
	clients, err := list(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, clients)
}
