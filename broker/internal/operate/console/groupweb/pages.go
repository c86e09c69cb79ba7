package groupweb

import (
	"net/http"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/history"
)

// pages serves the HTML pages.
type pages struct{ templates *ui.Templates }

type listData struct {
	groupview.Listing
	Types, States []string
	Verdicts      []groupexplain.Verdict
	NeedAttention string
}

func (p pages) list(w http.ResponseWriter, r *web.Request) error {
	groups, err := list(r)
	if err != nil {
		return err
	}
	return p.templates.Render(w, r, "list.html", ui.Page{
		Title: "Groups", Section: ui.Groups, Silent: groups.Silent, Refresh: true,
		Data: listData{groups, groupview.Types(), groupview.States(), groupexplain.Verdicts(), groupexplain.NeedAttention},
	})
}

type groupData struct {
	groupview.Detail
	Why groupexplain.Explanation
	// Unexplained says why Why is empty.
	Unexplained string
	Chart       ui.Chart
	Span        history.Span
}

// Consumer returns the verdict on a member. It returns nil if the explanation has left the member out or shortened its
// id, which may then be the beginning of several.
func (d groupData) Consumer(memberID string) *groupexplain.Consumer {
	for i, c := range d.Why.Consumers {
		if c.Member != nil && c.Member.MemberID == memberID {
			return &d.Why.Consumers[i]
		}
	}
	return nil
}

// Worst returns the consumer that the head of the page tells of, or nil if the group cannot be explained.
func (d groupData) Worst() *groupexplain.Consumer {
	if len(d.Why.Consumers) == 0 {
		return nil
	}
	return &d.Why.Consumers[0]
}

// Notes returns what the head of the page says about the group as a whole.
func (d groupData) Notes() []string {
	if d.Why.Unsettled == "" {
		return d.Why.Notes
	}
	return append([]string{d.Why.Unsettled}, d.Why.Notes...)
}

// Alike counts the other consumers that have the verdict of the worst.
func (d groupData) Alike() (n int) {
	for _, c := range d.Why.Consumers[1:] {
		if c.Verdict == d.Why.Verdict {
			n++
		}
	}
	return n
}

// ReasonOf returns what the table of members says besides a verdict. That is nothing for a healthy consumer, and for
// the one whose reason heads the page.
func (d groupData) ReasonOf(c *groupexplain.Consumer) string {
	if c.Verdict == groupexplain.Healthy || c == d.Worst() {
		return ""
	}
	return c.Reason
}

func (p pages) group(w http.ResponseWriter, r *web.Request) (err error) {
	var d groupData
	if d.Span, err = history.ParseSpan(r.Param("span")); err != nil {
		return err
	}
	if d.Detail, err = describe(r); err != nil {
		return err
	}
	var lag history.Series
	var silent []relay.Unreachable
	if err := relay.Together(
		func() (err error) {
			if d.Why, err = groupexplain.Explain(r.Context(), r.Caller, d.ID); err != nil {
				d.Unexplained = web.ProblemOf(err).Detail
			}
			return nil
		},
		func() (err error) {
			lag, silent, err = history.GroupLag(r.Context(), r.Caller, d.ID, d.Span)
			return err
		},
	); err != nil {
		return err
	}
	d.Chart = ui.Chart{
		Title: "Lag in records", Start: lag.Start, Step: lag.Step, Lines: []ui.Line{{Label: "Lag", Values: lag.Values}},
	}
	return p.templates.Render(w, r, "group.html", ui.Page{
		Title: d.ID, Section: ui.Groups, Crumbs: []ui.Link{{Text: "Groups", URL: "/groups"}},
		Silent: relay.JoinUnreachable(d.Silent, d.Why.Silent, silent), Refresh: true, Data: d,
	})
}
