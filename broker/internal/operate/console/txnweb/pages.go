package txnweb

import (
	"embed"
	"html/template"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/txnview"
)

//go:embed templates
var files embed.FS

// Each transaction on the list and on the page of one id shows at most so many of its partitions.
const (
	partitionsOnList = 3
	partitionsOnPage = 200
)

type pages struct{ templates *ui.Templates }

func newPages() pages {
	return pages{ui.NewTemplates(files, template.FuncMap{
		"transactionURL": transactionURL,
		"abortURL":       abortURL,
		"statusBadge":    badgeOf,
		"needingAbort":   needingAbort,
		"fewPartitions":  func(t txnview.Transaction) someOf { return firstPartitions(t, partitionsOnList) },
		"manyPartitions": func(t txnview.Transaction) someOf { return firstPartitions(t, partitionsOnPage) },
	})}
}

func (p pages) list(w http.ResponseWriter, r *web.Request) error {
	listed, err := list(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "list.html", ui.Page{
		Title: "Transactions", Section: ui.Transactions, Silent: listed.Silent, Refresh: true, Data: listed,
	})
}

func (p pages) explain(w http.ResponseWriter, r *web.Request) error {
	id := r.Name("id")
	report, err := txnview.Explain(r.Context(), r.Caller, id)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "explain.html", ui.Page{
		Title: id, Section: ui.Transactions, Crumbs: []ui.Link{{Text: "Transactions", URL: "/transactions"}},
		Silent: report.Silent, Refresh: true, Data: report,
	})
}

func transactionURL(id string) string { return "/transactions/" + web.Segment(id) }

// needingAbort leaves out the transactions that are young enough to end by themselves.
func needingAbort(all []txnview.Transaction) (overdue []txnview.Transaction) {
	for _, t := range all {
		if t.Overdue() && t.Command != "" {
			overdue = append(overdue, t)
		}
	}
	return overdue
}

type badge struct{ Label, Class string }

func badgeOf(t txnview.Transaction) badge {
	b := badge{Label: string(t.Status)}
	if t.Status == txnview.TwoPhase {
		b.Label = "two-phase"
	}
	switch {
	case t.Status == txnview.Hanging:
		b.Class = "bad"
	case t.Overdue():
		b.Class = "warn"
	}
	return b
}

// someOf is the start of a list of partitions, and the number of those that are left out.
type someOf struct {
	Shown []txnview.Partition
	More  int
}

func firstPartitions(t txnview.Transaction, limit int) someOf {
	n := min(len(t.Partitions), limit)
	return someOf{t.Partitions[:n], len(t.Partitions) - n}
}
