// Package overviewweb serves the front page of the console, the page of the brokers, and their JSON routes.
//
// The package has no locks. A request asks the brokers its questions concurrently and waits for those goroutines, so
// that a broker that hangs delays a page only once.
package overviewweb

import (
	"embed"

	"gregor/broker/internal/console/ui"
	"gregor/broker/internal/console/web"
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
