package topicweb

import (
	"net/http"
	"net/url"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/operate/inspect/mirrorview"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/problem/advice"
)

// renderer draws a page. If refused is set, it is the page of a form that was submitted in vain.
type renderer func(w http.ResponseWriter, r *web.Request, refused *web.Problem) error

func page(render renderer) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error { return render(w, r, nil) }
}

func (h *handlers) render(w http.ResponseWriter, r *web.Request, file string, p ui.Page, refused *web.Problem) error {
	if refused != nil {
		p.Problem, p.Status, p.Refresh = refused.Detail, refused.Status, false
	}
	return h.templates.Render(w, r, file, p)
}

type listData struct {
	topicview.Topics
	Internal bool
	Creating bool
	Mirrors  bool // there are mirror links
	Form     url.Values
	// Warnings are about the settings in Form, and Plan confirms them.
	Warnings []string
	Plan     string
}

func (h *handlers) listPage(w http.ResponseWriter, r *web.Request, refused *web.Problem) (err error) {
	d := listData{Creating: refused != nil || r.Param("create") != "", Form: r.PostForm}
	d.Warnings, d.Plan = judgeNew(r)
	d.Creating = d.Creating || len(d.Warnings) > 0
	if d.Internal, err = r.Bool("internal"); err != nil {
		return err
	}
	if d.Topics, err = topics(r, !d.Internal); err != nil {
		return err
	}
	d.Mirrors = mirrorview.Visible(r.Context(), r.Caller)
	p := ui.Page{Title: "Topics", Section: ui.Topics, Silent: d.Silent, Refresh: true, Data: d}
	return h.render(w, r, "list.html", p, refused)
}

type deleteData struct {
	topicview.Detail
	Count      recordview.TopicCount
	Impossible bool
}

func (h *handlers) deletePage(w http.ResponseWriter, r *web.Request, refused *web.Problem) error {
	t, err := topicview.Get(r.Context(), r.Caller, r.Name("topic"))
	if err != nil {
		return err
	}
	d := deleteData{Detail: t, Count: recordview.CountTopic(r.Context(), r.Caller, t)}
	if err := topicview.CheckDeletion(r.Context(), r.Caller, t.Name); err != nil && !t.Internal {
		d.Impossible, refused = true, web.ProblemOf(err)
	}
	p := changePage("Delete "+t.Name, t.Name, d)
	p.Silent = t.Silent
	return h.render(w, r, "delete.html", p, refused)
}

// changePage returns a page that changes a topic.
func changePage(title, topic string, data any) ui.Page {
	crumbs := []ui.Link{{Text: "Topics", URL: "/topics"}, {Text: topic, URL: ui.TopicURL(topic)}}
	return ui.Page{Title: title, Section: ui.Topics, Crumbs: crumbs, Data: data}
}

type partitionsData struct {
	topicview.Partitions
	Topic   topicview.Detail
	Charts  []ui.Chart
	Mirror  []advice.Text // what a mirror link does with the topic
	Tiering *topicview.Tiering
	// Clustered is set if there is another broker to move replicas to.
	Clustered bool
}

func (h *handlers) partitionsPage(w http.ResponseWriter, r *web.Request, refused *web.Problem) error {
	var d partitionsData
	var traffic history.Traffic
	var silent []relay.Unreachable
	name := r.Name("topic")
	err := relay.Together(
		func() (err error) { d.Topic, err = topicview.Get(r.Context(), r.Caller, name); return err },
		func() (err error) { d.Partitions, err = partitions(r); return err },
		func() (err error) { d.Tiering, err = topicview.GetTiering(r.Context(), r.Caller, name); return err },
		func() error { d.Mirror = mirrorview.Explain(r.Context(), r.Caller, name); return nil },
		func() (err error) {
			traffic, silent, err = history.TopicTraffic(r.Context(), r.Caller, name, history.Hour)
			return err
		},
	)
	if err != nil {
		return err
	}
	d.Charts, d.Clustered = trafficCharts(traffic), len(r.Caller.Cluster().Brokers) > 1
	p := ui.TopicPage(name, ui.PartitionsTab)
	p.Silent, p.Refresh, p.Data = relay.JoinUnreachable(d.Topic.Silent, d.Silent, silent), true, d
	return h.render(w, r, "partitions.html", p, refused)
}

func trafficCharts(t history.Traffic) []ui.Chart {
	return []ui.Chart{{
		Title: "Throughput", Format: ui.ByteRate, Binary: true, Start: t.BytesIn.Start, Step: t.BytesIn.Step,
		Lines: []ui.Line{{Label: "In", Values: t.BytesIn.Values}, {Label: "Out", Values: t.BytesOut.Values}},
	}, {
		Title: "Records", Format: ui.Rate, Start: t.RecordsIn.Start, Step: t.RecordsIn.Step,
		Lines: []ui.Line{{Label: "In", Values: t.RecordsIn.Values}},
	}}
}

func (h *handlers) whyPage(w http.ResponseWriter, r *web.Request, refused *web.Problem) error {
	e, err := explain(r)
	if err != nil {
		return err
	}
	p := ui.TopicPage(e.Topic, ui.WhyTab)
	p.Silent, p.Data = e.Silent, e
	return h.render(w, r, "why.html", p, refused)
}
