package mirrorweb

import (
	"embed"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/mirrorview"
)

//go:embed templates
var files embed.FS

// Routes returns the page and the JSON route.
func Routes() []web.Route {
	templates := ui.NewTemplates(files, nil)
	return []web.Route{
		web.Get(web.API+"/mirrors", withList(func(w http.ResponseWriter, _ *web.Request, m mirrorview.Mirrors) error {
			return web.JSON(w, http.StatusOK, m)
		})),
		web.Get("/mirrors", withList(func(w http.ResponseWriter, r *web.Request, m mirrorview.Mirrors) error {
			return templates.Render(w, r, "list.html", ui.Page{
				Title: "Mirrors", Section: ui.Topics, Crumbs: []ui.Link{{Text: "Topics", URL: "/topics"}}, Refresh: true, Data: m,
			})
		})),
	}
}

func withList(respond func(http.ResponseWriter, *web.Request, mirrorview.Mirrors) error) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		q, err := r.List()
		if err != nil {
			return err
		}
		mirrors, err := mirrorview.List(r.Context(), r.Caller, q)
		if err != nil {
			return err
		}
		return respond(w, r, mirrors)
	}
}
