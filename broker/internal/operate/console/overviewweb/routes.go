package overviewweb

import (
	"embed"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
)

//go:embed templates
var files embed.FS

// Routes returns the pages and the JSON routes.
func Routes() []web.Route {
	p := pages{ui.NewTemplates(files, functions())}
	return []web.Route{
		web.Get("/{$}", p.overview),
		web.Get("/brokers", p.brokers),
		web.Get(web.API+"/stats", getStats),
		web.Get(web.API+"/stats/history", getHistory),
		web.Get(web.API+"/brokers", getBrokers),
	}
}
