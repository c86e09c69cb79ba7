package topicweb

import (
	"embed"
	"html/template"
	"math"
	"sync"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/limits/units"
	"gregor/internal/protocol"
)

//go:embed templates
var files embed.FS

type handlers struct {
	templates *ui.Templates
	// switching keeps concurrent requests from undoing each other, since one setting lists all open partitions.
	switching sync.Mutex
}

// Routes returns the routes of the API and the pages.
func Routes() []web.Route {
	h := &handlers{templates: ui.NewTemplates(files, template.FuncMap{
		"health": healthBadge, "internal": topicview.IsInternal, "holds": ui.Holds,
		"last": func(next int64) int64 { return next - 1 },
	})}
	const topic = "/topics/{topic}"
	return []web.Route{
		web.Get(web.API+"/topics", listTopics),
		web.Post(web.API+"/topics", createTopic),
		web.Get(web.API+topic, getTopic),
		web.Delete(web.API+topic, deleteTopic),
		web.Get(web.API+topic+"/partitions", listPartitions),
		web.Post(web.API+topic+"/partitions", addPartitions),
		web.Post(web.API+topic+"/partitions/{partition}/open", h.switchPartition(openPartition)),
		web.Post(web.API+topic+"/partitions/{partition}/close", h.switchPartition(closePartition)),
		web.Post(web.API+topic+"/trim", trimTopic),
		web.Get(web.API+topic+"/explain", explainTopic),

		web.Get("/topics", page(h.listPage)),
		web.Form("/topics", web.MaxBody, h.submitNew),
		web.Get(topic+"/delete", page(h.deletePage)),
		web.Form(topic+"/delete", web.MaxBody, form(deleteForm, h.deletePage)),
		web.Get(topic+"/partitions", page(h.partitionsPage)),
		web.Form(topic+"/partitions", web.MaxBody, form(h.switchForm, h.partitionsPage)),
		web.Get(topic+"/grow", page(h.growPage)),
		web.Form(topic+"/grow", web.MaxBody, form(growForm, h.growPage)),
		web.Get(topic+"/trim", page(h.trimPage)),
		web.Form(topic+"/trim", web.MaxBody, form(trimForm, h.trimPage)),
		web.Get(topic+"/why", page(h.whyPage)),
	}
}

// partitionOf returns the parameter "partition", or nil if there is none.
func partitionOf(r *web.Request) (*int32, error) {
	return optionalInt[int32](r, "partition", 0, math.MaxInt32)
}

func optionalInt[N int16 | int32](r *web.Request, name string, low, high int64) (*N, error) {
	n, err := r.Int(name, -1, low, high)
	if err != nil || n < 0 {
		return nil, err
	}
	return new(N(n)), nil
}

func topics(r *web.Request, hideInternal bool) (topicview.Topics, error) {
	q, err := r.List()
	if err != nil {
		return topicview.Topics{}, err
	}
	return topicview.List(r.Context(), r.Caller, topicview.ListQuery{Query: q, HideInternal: hideInternal})
}

func partitions(r *web.Request) (topicview.Partitions, error) {
	q, err := r.List()
	if err != nil {
		return topicview.Partitions{}, err
	}
	return topicview.ListPartitions(r.Context(), r.Caller, r.Name("topic"), q)
}

func explain(r *web.Request) (protocol.TopicExplanation, error) {
	n, err := partitionOf(r)
	if err != nil {
		return protocol.TopicExplanation{}, err
	}
	return topicview.Explain(r.Context(), r.Caller, protocol.Subject{Name: r.Name("topic"), Partition: n})
}

func create(r *web.Request, t topicview.NewTopic, dryRun bool) (topicview.NewTopic, error) {
	for name, value := range t.Settings {
		plain, err := units.Convert(name, value)
		if err != nil {
			return t, web.BadRequest("%v", err)
		}
		t.Settings[name] = plain
	}
	made, err := topicview.Create(r.Context(), r.Caller, t, dryRun)
	if dryRun {
		return made, err
	}
	return made, r.Audit("create topic", err, "topic", t.Name)
}

func remove(r *web.Request) error {
	return r.Audit("delete topic", topicview.Delete(r.Context(), r.Caller, r.Name("topic")), "topic", r.Name("topic"))
}

// switcher opens or closes a partition of the request's topic.
type switcher func(r *web.Request, partition int32) error

func openPartition(r *web.Request, n int32) error {
	err := topicview.OpenPartition(r.Context(), r.Caller, r.Name("topic"), n)
	return r.Audit("open partition", err, "topic", r.Name("topic"), "partition", n)
}

func closePartition(r *web.Request, n int32) error {
	consumers, err := r.Bool("read")
	if err != nil {
		return err
	}
	err = topicview.ClosePartition(r.Context(), r.Caller, r.Name("topic"), n, consumers)
	return r.Audit("close partition", err, "topic", r.Name("topic"), "partition", n, "consumers", consumers)
}

// apply switches the partition that r names, and returns its number.
func (h *handlers) apply(r *web.Request, change switcher) (int32, error) {
	n, err := partitionOf(r)
	if err != nil {
		return 0, err
	}
	if n == nil {
		return 0, web.BadRequest("the partition is missing; give its number")
	}
	h.switching.Lock()
	defer h.switching.Unlock()
	return *n, change(r, *n)
}
