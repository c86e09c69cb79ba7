package ui

import (
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/listing"
)

func request(target string) *web.Request {
	return &web.Request{Request: httptest.NewRequest(http.MethodGet, target, nil)}
}

func render(r *web.Request, source string, page Page) (*httptest.ResponseRecorder, error) {
	templates := NewTemplates(fstest.MapFS{"templates/page.html": {Data: []byte(source)}}, nil)
	w := httptest.NewRecorder()
	return w, templates.Render(w, r, "page.html", page)
}

func wantPage(t *testing.T, r *web.Request, source string, page Page, parts ...string) string {
	t.Helper()
	w, err := render(r, source, page)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range parts {
		if !strings.Contains(w.Body.String(), part) {
			t.Errorf("the page lacks %s:\n%s", part, w.Body)
		}
	}
	return w.Body.String()
}

func TestLayout(t *testing.T) {
	r := request("/topics/orders/why")
	r.User, r.ReadOnly = "alice", true
	page := TopicPage("orders", WhyTab)
	page.Silent = []relay.Unreachable{{Broker: 3, Reason: "timed out"}}
	wantPage(t, r, `{{define "page.html actions"}}ACTIONS{{end}}CONTENT`, page,
		"<title>orders · Retention · gregor</title>", `<a href="/topics" aria-current="page">`,
		`<a href="/topics/orders/why" aria-current="page">`, "Broker 3 did not answer: timed out.",
		"alice", "Log out", "Read-only", "ACTIONS", "CONTENT")
}

func TestFailedTemplateWritesNothing(t *testing.T) {
	w, err := render(request("/"), `before {{bytes "ten"}}`, Page{})
	if err == nil || w.Body.Len() > 0 {
		t.Fatalf("got error %v and body %q", err, w.Body)
	}
}

func TestErrorPage(t *testing.T) {
	w := httptest.NewRecorder()
	NewShell().Error(w, request("/"), http.StatusNotFound, "no topic <b>")
	if w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), "o topic &lt;b&gt;") {
		t.Fatalf("got %d:\n%s", w.Code, w.Body)
	}
}

func TestListKeepsItsStateInTheURL(t *testing.T) {
	wantPage(t, request("/topics?q=a%26b&sort=-size&after=x"),
		`{{template "search" $.Search "Filter"}}{{template "column" $.Column "Name" "name"}}
		{{template "column" $.NumberColumn "Size" "size"}}{{template "pager" $.Pager .Data}}`,
		Page{Data: listing.Page[int]{Items: make([]int, 100), Total: 12345, Next: "y"}},
		`name="q" value="a&amp;b"`, `name="sort" value="-size"`, `"/topics?q=a%26b&amp;sort=name"`,
		`aria-sort="descending"`, `"/topics?q=a%26b&amp;sort=size"`, "100 of 12,345",
		`"/topics?after=y&amp;q=a%26b&amp;sort=-size"`, `"/topics?q=a%26b&amp;sort=-size">First`)
}

func TestHostileNamesStayText(t *testing.T) {
	const hostile = "\"><script>\u202e\x00\xff"
	r := request("/")
	r.User = hostile
	page := Page{Title: hostile, Problem: hostile, Crumbs: []Link{{Text: hostile}}, Data: []string{hostile}}
	body := wantPage(t, r, `{{template "why" .Data}}{{range .Data}}{{groupLink .}}{{topicLink .}}{{name .}}
		{{template "command" .}}{{template "confirm" .}}{{end}}{{groupLink ".."}}`, page,
		`&lt;script&gt;\u202e\x00\xff`, `href="/groups/~.."`)
	for _, raw := range []string{"<script>", "\u202e", "\x00", "\xff"} {
		if strings.Contains(body, raw) {
			t.Errorf("the page contains %q", raw)
		}
	}
}

func TestChart(t *testing.T) {
	chart := Chart{Title: "Lag", Start: time.Unix(0, 0), Step: time.Minute}
	wantPage(t, request("/"), `{{template "chart" .Data}}`, Page{Data: chart}, "No measurements yet")
	chart.Lines = []Line{{Label: "records", Values: []float64{0, 3000, math.NaN(), 2000, math.Inf(1)}}}
	wantPage(t, request("/"), `{{template "chart" .Data}}`, Page{Data: chart},
		`d="M 0,100.0 250,25.0h0M 750,50.0h0"`, "records: now 2k, highest 3k", "<span>4k</span>", "00:04 UTC")
}
