package groupweb

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/admin"
)

// formData is for the pages that change a group.
type formData struct {
	groupview.Summary
	// Word is what has to be typed to confirm.
	Word string
	// Plan is the preview of a reset, or nil.
	Plan *groupview.Plan
	// Warnings are about a deletion, and Impossible means that it would be refused.
	Warnings   []string
	Impossible bool
}

func checkConfirmed(r *web.Request, verb string) error {
	return r.Confirmed(ui.ConfirmWord(r.Name("group"), verb))
}

// form shows the page of a change, with the reason why it was refused, if any.
func (p pages) form(w http.ResponseWriter, r *web.Request, verb string, plan *groupview.Plan, refusal error) error {
	id, one := r.Name("group"), listing.Query{Limit: 1}
	g, err := groupview.Describe(r.Context(), r.Caller, id, one, one)
	if err != nil {
		return err
	}
	d := formData{Summary: g.Summary, Word: ui.ConfirmWord(id, verb), Plan: plan}
	if verb == "delete" {
		d.Warnings, err = groupview.PreviewDeletion(r.Context(), r.Caller, g.Summary)
		d.Impossible, refusal = err != nil, cmp.Or(refusal, err)
	}
	page := ui.Page{
		Title:   map[string]string{"reset": "Reset offsets", "delete": "Delete group"}[verb],
		Section: ui.Groups, Crumbs: []ui.Link{{Text: "Groups", URL: "/groups"}, {Text: id, URL: ui.GroupURL(id)}},
		Silent: g.Silent, Data: d,
	}
	return p.templates.Render(w, r, verb+".html", page.Refused(refusal))
}

func (p pages) confirmDelete(w http.ResponseWriter, r *web.Request) error {
	return p.form(w, r, "delete", nil, nil)
}

func (p pages) delete(w http.ResponseWriter, r *web.Request) error {
	err := checkConfirmed(r, "delete")
	if err == nil {
		err = remove(r)
	}
	if err != nil {
		return p.form(w, r, "delete", nil, err)
	}
	return web.Redirect(w, r, "/groups", "Deleted group "+prose.Quote(r.Name("group"))+".")
}

// previewReset shows the form, and the preview once the form has been sent. A preview is a link that can be shared.
func (p pages) previewReset(w http.ResponseWriter, r *web.Request) error {
	if r.Param("to") == "" {
		return p.form(w, r, "reset", nil, nil)
	}
	return p.preview(w, r, nil)
}

func (p pages) preview(w http.ResponseWriter, r *web.Request, refusal error) error {
	reset := admin.Reset{Topics: strings.Fields(r.Param("topics"))}
	if err := setTarget(&reset, r.Param("to"), strings.TrimSpace(r.Param("value"))); err != nil {
		return p.form(w, r, "reset", nil, err)
	}
	plan, err := groupview.Preview(r.Context(), r.Caller, r.Name("group"), reset)
	if err != nil {
		return p.form(w, r, "reset", nil, err)
	}
	return p.form(w, r, "reset", &plan, refusal)
}

func setTarget(reset *admin.Reset, to, value string) error {
	switch to {
	case "time":
		t, err := web.ParseTime(to, value, time.Now())
		reset.To = admin.AtTime(t)
		return err
	case "offset":
		offset, err := wholeNumber(to, value)
		reset.To = admin.AtOffset(offset)
		return err
	case "shift":
		shift, err := wholeNumber(to, value)
		reset.Shift = &shift
		return err
	case "latest":
		reset.To = admin.End()
	case "earliest":
	default:
		return web.BadRequest("to=%.40q: must be earliest, latest, time, offset or shift", to)
	}
	if value != "" {
		return web.BadRequest("the %s offset takes no value; clear %.40q, or choose a time, an offset or a shift", to, value)
	}
	return nil
}

func wholeNumber(name, text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, web.BadRequest("%s=%.40q: enter a whole number as the value", name, text)
	}
	return n, nil
}

func (p pages) applyReset(w http.ResponseWriter, r *web.Request) error {
	if err := checkConfirmed(r, "reset"); err != nil {
		return p.preview(w, r, err) // the URL of the form is that of its preview
	}
	plan, err := apply(r, r.Param("plan"))
	if err != nil {
		return p.form(w, r, "reset", nil, err)
	}
	return web.Redirect(w, r, ui.GroupURL(r.Name("group")), "Reset "+prose.Count(len(plan.Moves), "offset")+".")
}
