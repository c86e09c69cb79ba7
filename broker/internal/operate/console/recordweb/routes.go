package recordweb

import (
	"embed"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
)

//go:embed templates static
var files embed.FS

const assets = "/static/records/"

// Routes returns the JSON routes and the page.
func Routes() []web.Route {
	const topic = web.API + "/topics/{topic}"
	p := newPages()
	return []web.Route{
		web.Post(topic, produceValue),
		web.Post(topic+"/records", produceBatch),
		web.Get(topic+"/records", readJSON),
		web.Get(topic+"/{partition}/records", readJSON),
		web.Get(topic+"/{partition}/records/{offset}/value", download),
		web.Stream(topic+"/tail", tail),
		web.Get("/topics/{topic}", p.show),
		web.Get("/topics/{topic}"+exportPath, export),
		web.Form("/topics/{topic}", maxFormBytes, p.produce),
		ui.Assets(assets, files),
	}
}

// apiURL returns the path of a topic in the API.
func apiURL(topic string) string { return web.API + ui.TopicURL(topic) }
