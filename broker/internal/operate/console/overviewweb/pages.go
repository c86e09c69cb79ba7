package overviewweb

import (
	"html/template"
	"net/http"
	"slices"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/problem"
)

// shownTopics is the length of the lists of the busiest and the largest topics.
const shownTopics = 5

type pages struct{ templates *ui.Templates }

func functions() template.FuncMap {
	return template.FuncMap{
		"percent":     func(share float64) int { return int(100 * share) },
		"whereToLook": whereToLook,
		"running":     running,
	}
}

func running(brokers []brokerview.Broker) (n int) {
	for _, b := range brokers {
		if b.State == brokerview.Running {
			n++
		}
	}
	return n
}

// overview is the data of the front page.
type overview struct {
	brokerview.Summary
	Span             history.Span
	Charts           []ui.Chart // nil unless the user may describe the cluster
	Busiest, Largest topicview.Topics
	FirstSteps       *firstSteps // nil unless the cluster is new
}

// warningList is one card of warnings.
type warningList struct {
	Title    string
	Warnings []brokerview.Warning
}

// WarningLists sets the applications apart from the cluster. It leaves out an empty list.
func (o overview) WarningLists() []warningList {
	cluster, applications := warningList{Title: "Needs attention"}, warningList{Title: "Applications"}
	for _, w := range o.Warnings {
		if w.OfApplication {
			applications.Warnings = append(applications.Warnings, w)
		} else {
			cluster.Warnings = append(cluster.Warnings, w)
		}
	}
	return slices.DeleteFunc([]warningList{cluster, applications}, func(l warningList) bool { return l.Warnings == nil })
}

func (p pages) overview(w http.ResponseWriter, r *web.Request) error {
	span, err := history.ParseSpan(r.Param("span"))
	if err != nil {
		return err
	}
	ctx, data := r.Context(), overview{Span: span}
	var silent []relay.Unreachable
	topTopics := func(list *topicview.Topics, sort string) func() error {
		return func() (err error) {
			q := topicview.ListQuery{Query: listing.Query{Sort: sort, Limit: shownTopics}, HideInternal: true}
			*list, err = topicview.List(ctx, r.Caller, q)
			return err
		}
	}
	if err := relay.Together(
		func() (err error) { data.Summary, err = brokerview.Summarize(ctx, r.Caller); return err },
		topTopics(&data.Busiest, "-traffic"),
		topTopics(&data.Largest, "-size"),
		func() (err error) {
			if brokerview.MayDescribe(r.Caller) {
				var totals history.Cluster
				totals, silent, err = history.Totals(ctx, r.Caller, span)
				data.Charts = chartsOf(totals)
			}
			return err
		},
	); err != nil {
		return err
	}
	data.Busiest.Items = slices.DeleteFunc(data.Busiest.Items, func(t topicview.Topic) bool {
		return t.Rates == history.Rates{}
	})
	silent = relay.JoinUnreachable(data.Silent, silent, data.Busiest.Silent, data.Largest.Silent)
	if topic, isNew := firstTopic(data); isNew {
		bootstrap, err := brokerview.ClientBootstrap(ctx, r.Caller)
		if err != nil {
			return err
		}
		data.FirstSteps = firstStepsFor(bootstrap, r.User)
		data.FirstSteps.Topic = topic
	}
	return p.templates.Render(w, r, "overview.html", ui.Page{
		Title: "Overview", Section: ui.Overview, Refresh: true, Silent: silent, Data: data,
	})
}

// whereToLook returns the link to the page that has the details of a warning.
func whereToLook(w brokerview.Warning) ui.Link {
	switch {
	case w.Kind == problem.WritesRefused.Name:
		return ui.Link{Text: "Refused writes", URL: "/clients/refusals"}
	case w.Kind == problem.ClientsRefused.Name, w.Kind == problem.ProbesRefused.Name: // the group may not exist
		return ui.Link{Text: "Refusals", URL: "/clients/refusals"}
	case w.Group != nil:
		return ui.Link{Text: *w.Group, URL: ui.GroupURL(*w.Group)}
	case w.Topic != "":
		return ui.Link{Text: w.Topic, URL: ui.TopicURL(w.Topic) + "/partitions"}
	case strings.Contains(w.Kind, "group"):
		return ui.Link{Text: "Groups", URL: "/groups?sort=-lag&verdict=" + groupexplain.NeedAttention}
	case strings.Contains(w.Kind, "transaction"):
		return ui.Link{Text: "Transactions", URL: "/transactions"}
	}
	return ui.Link{Text: "Brokers", URL: "/brokers"}
}

func (p pages) brokers(w http.ResponseWriter, r *web.Request) error {
	var data struct {
		brokerview.Listing
		Moves *brokerview.Moves
	}
	if err := relay.Together(
		func() (err error) { data.Listing, err = brokerview.List(r.Context(), r.Caller); return err },
		func() error { data.Moves = brokerview.ReadMoves(r.Context(), r.Caller); return nil },
	); err != nil {
		return err
	}
	page := ui.BrokersPage(ui.StatusTab)
	page.Refresh, page.Silent, page.Data = true, data.Silent, data
	return p.templates.Render(w, r, "brokers.html", page)
}
