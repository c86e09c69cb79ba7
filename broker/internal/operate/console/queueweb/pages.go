package queueweb

import (
	"net/http"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/queueview"
)

type pages struct{ templates *ui.Templates }

func (p pages) list(w http.ResponseWriter, r *web.Request) error {
	queues, err := list(r)
	if err != nil {
		return err
	}
	page := ui.Page{Title: "Queues", Section: ui.Queues, Silent: queues.Silent, Refresh: true, Data: queues}
	return p.templates.Render(w, r, "list.html", page)
}

type queueData struct {
	queueview.Detail
	Jobs, DeadLetters keeping
}

func (p pages) queue(w http.ResponseWriter, r *web.Request) error { return p.render(w, r, nil) }

func (p pages) render(w http.ResponseWriter, r *web.Request, refused error) error {
	q, err := describe(r)
	if err != nil {
		return err
	}
	page := ui.Page{
		Title: q.Topic, Section: ui.Queues, Crumbs: []ui.Link{{Text: "Queues", URL: "/queues"}},
		Silent: q.Silent, Refresh: refused == nil, Data: queueData{q, keepingOfJobs(q), keepingOfDeadLetters(q)},
	}
	return p.templates.Render(w, r, "queue.html", page.Refused(refused))
}

func (p pages) replay(w http.ResponseWriter, r *web.Request) error {
	result, err := replay(r, false)
	if err != nil {
		return p.render(w, r, err)
	}
	return web.Redirect(w, r, ui.QueueURL(r.Name("topic"), r.Name("group")), replayMessage(result))
}

func replayMessage(result queueview.Replayed) string {
	sentences := []string{"Replayed " + prose.Count(result.Replayed, "job") + "."}
	if !result.Complete {
		sentences = append(sentences, "The time limit was reached. Replay again, or use the command below for the rest.")
	}
	if result.Repeated > 0 {
		sentences = append(sentences, "Skipped "+prose.Count(result.Repeated, "duplicate dead letter")+".")
	}
	if result.Others > 0 {
		sentences = append(sentences, "Left "+prose.Count(result.Others, "dead letter")+" of other queues.")
	}
	for _, warning := range result.Warnings {
		sentences = append(sentences, "Warning: "+warning+".")
	}
	return strings.Join(sentences, " ")
}
