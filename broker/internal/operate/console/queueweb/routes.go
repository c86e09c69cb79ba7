package queueweb

import (
	"embed"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/queueview"
)

//go:embed templates
var files embed.FS

// Routes returns the pages and the JSON routes.
func Routes() []web.Route {
	p := pages{ui.NewTemplates(files, nil)}
	const queue = "/queues/{topic}/{group}"
	return []web.Route{
		web.Get(web.API+"/queues", listQueues),
		web.Get(web.API+queue, getQueue),
		web.Post(web.API+queue+"/replay", replayQueue),

		web.Get("/queues", p.list),
		web.Get(queue, p.queue),
		web.Form(queue, web.MaxBody, p.replay),
	}
}

func list(r *web.Request) (queueview.Listing, error) {
	q, err := r.List()
	if err != nil {
		return queueview.Listing{}, err
	}
	return queueview.List(r.Context(), r.Caller, q)
}

func describe(r *web.Request) (queueview.Detail, error) {
	return queueview.Describe(r.Context(), r.Caller, r.Name("topic"), r.Name("group"))
}

func replay(r *web.Request, dryRun bool) (queueview.Replayed, error) {
	if err := r.Reserve(queueview.ReplayMemory); err != nil {
		return queueview.Replayed{}, err
	}
	topic, group := r.Name("topic"), r.Name("group")
	result, err := queueview.Replay(r.Context(), r.Caller, topic, group, dryRun)
	if dryRun {
		return result, err
	}
	return result, r.Audit("replay dead letters", err, "topic", topic, "group", group, "jobs", result.Replayed)
}

func listQueues(w http.ResponseWriter, r *web.Request) error {
	queues, err := list(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, queues)
}

func getQueue(w http.ResponseWriter, r *web.Request) error {
	queue, err := describe(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, queue)
}

func replayQueue(w http.ResponseWriter, r *web.Request) error {
	dryRun, err := r.ReadChange(nil, "dry_run")
	if err != nil {
		return err
	}
	result, err := replay(r, dryRun)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, result)
}
