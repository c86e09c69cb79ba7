package schemaweb

import (
	"math"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/schemaview"
)

type deletion struct {
	DryRun bool `json:"dry_run"`
	schemaview.Deletion
	Plan string `json:"plan"`
}

// remove plans the deletion that the parameters of r ask for, and unless dryRun is set carries it out.
func remove(r *web.Request, dryRun bool) (d deletion, err error) {
	version, err := r.Int("version", 0, 1, math.MaxInt32)
	if err != nil {
		return d, err
	}
	permanent, err := r.Bool("permanent")
	if err != nil {
		return d, err
	}
	target := sr.SubjectVersion{Subject: r.Name("subject"), Version: int(version)}
	d.Deletion, err = schemaview.PlanDeletion(r.Context(), r.Caller, target, permanent)
	if d.DryRun, d.Plan = dryRun, web.Fingerprint(d.Deletion); dryRun {
		return d, err
	}
	if err == nil {
		err = web.CheckPlan(r.Param("plan"), d.Plan)
	}
	if err == nil {
		err = d.Apply(r.Context(), r.Caller)
	}
	which := "all"
	if version != 0 {
		which = strconv.FormatInt(version, 10)
	}
	return d, r.Audit("delete schema", err, "subject", target.Subject, "version", which, "permanent", permanent)
}

func deleteSchema(w http.ResponseWriter, r *web.Request) error {
	dryRun, err := r.ReadChange(nil, "version", "permanent", "dry_run", "plan")
	if err != nil {
		return err
	}
	if r.URL.Query().Has("version") && r.Param("version") == "" { // a script's empty variable must not mean all
		return web.BadRequest("the version is empty; give its number, or leave the parameter out to delete all versions")
	}
	d, err := remove(r, dryRun)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, d)
}

func (p pages) confirmDelete(w http.ResponseWriter, r *web.Request) error {
	return p.renderDelete(w, r, nil)
}

func (p pages) renderDelete(w http.ResponseWriter, r *web.Request, refused error) error {
	d, err := remove(r, true)
	if err != nil {
		return err
	}
	page := ui.Page{
		Title: "Delete " + d.Subject, Section: ui.Schemas,
		Crumbs: []ui.Link{{Text: "Schemas", URL: "/schemas"}, {Text: d.Subject, URL: ui.SubjectURL(d.Subject)}},
		Data:   d,
	}
	return p.templates.Render(w, r, "delete.html", page.Refused(refused))
}

// Word returns what the user types to confirm.
func (d deletion) Word() string { return ui.ConfirmWord(d.Subject, "delete") }

func (p pages) delete(w http.ResponseWriter, r *web.Request) error {
	if err := r.Confirmed(ui.ConfirmWord(r.Name("subject"), "delete")); err != nil {
		return p.renderDelete(w, r, err)
	}
	d, err := remove(r, false)
	if err != nil {
		return p.renderDelete(w, r, err)
	}
	return web.Redirect(w, r, "/schemas", "Deleted "+prose.Count(len(d.Versions), "version")+" of "+d.Subject+".")
}
