package accessweb

import (
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/accessview"
)

// action names a kind of change, on its page and in the audit log.
type action string

const (
	addUser        action = "add user"
	changePassword action = "change password"
	removeUser     action = "remove user"
	addACL         action = "add ACL"
	removeACL      action = "remove ACL"
	changeQuotas   action = "change quotas"
)

func (a action) title() string { return strings.ToUpper(string(a[:1])) + string(a[1:]) }

// planOf covers all that a preview shows, so a change that has gained a warning needs a new preview.
func planOf(c accessview.Change) string { return web.Fingerprint(c) }

// unlessForced refuses a change that locks the nodes out, also in a preview.
func unlessForced(r *web.Request, c accessview.Change, err error) error {
	if err != nil || c.LocksNodesOut == "" {
		return err
	}
	if force, err := r.Bool("force"); err != nil || force {
		return err
	}
	return web.Errorf(http.StatusConflict, "nothing was changed: %s; to do it anyway, add force=true", c.LocksNodesOut)
}

// apply makes a change unless err is set or the preview is out of date. Either way it writes the audit log.
func (a action) apply(r *web.Request, c, previewed accessview.Change, err error) error {
	if err != nil {
		return r.Audit(string(a), err, "path", r.URL.Path)
	}
	if err = web.CheckPlan(r.Param("plan"), planOf(previewed)); err == nil {
		err = c.Apply(r.Context())
	}
	return r.Audit(string(a), err, "effects", strings.Join(c.Effects, " "))
}

// serveJSON serves a change of the API. Prepare reads the body, if there is one. Params are the route's own parameters.
func (a action) serveJSON(
	w http.ResponseWriter, r *web.Request, prepare func() (accessview.Change, error), params ...string,
) error {
	if err := r.OnlyParams(append(params, "dry_run", "plan", "force")...); err != nil {
		return err
	}
	dryRun, err := r.DryRun()
	if err != nil {
		return err
	}
	c, err := prepare()
	err = unlessForced(r, c, err)
	if !dryRun {
		err = a.apply(r, c, c, err)
	}
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, struct {
		DryRun bool `json:"dry_run"`
		accessview.Change
		Plan string `json:"plan"`
	}{dryRun, c, planOf(c)})
}

// form is the page of a change.
type form struct {
	action     action
	path, file string
	tab        tab // the list that the user returns to
	prepare    func(*web.Request) (accessview.Change, error)
	// narrow, if set, prepares the part of the previewed change that a submitted form asks for.
	narrow func(*web.Request) (accessview.Change, error)
	// ready reports whether a GET has what a preview needs. If it is nil, each one has.
	ready func(*web.Request) bool
	// word returns what must be typed to confirm. If it is nil, only a change that locks the user out asks for a word.
	word func(*web.Request) string
	// fields returns what the fields of the page are filled with. It may be nil.
	fields func(*web.Request) (map[string]string, error)

	templates *ui.Templates
}

type formData struct {
	Change           *accessview.Change // nil without a preview
	Plan, Word, Back string
	Fields           map[string]string
	MayForce         bool // the change was refused because it locks the nodes out
}

func (f form) wordFor(r *web.Request, c accessview.Change) string {
	switch {
	case c.LocksOut:
		return "lock me out"
	case f.word != nil:
		return f.word(r)
	}
	return ""
}

func (f form) show(w http.ResponseWriter, r *web.Request) error {
	return f.render(w, r, accessview.Change{}, nil)
}

// render shows the page. refused is the change that the form has asked for, if there is a refusal.
func (f form) render(w http.ResponseWriter, r *web.Request, refused accessview.Change, refusal error) error {
	data := formData{Back: f.tab.path(), MayForce: unlessForced(r, refused, nil) != nil}
	r.PostForm.Del("password") // a preview needs neither, and they may be why the form was refused
	r.PostForm.Del("repeated")
	var err error
	if f.fields != nil {
		if data.Fields, err = f.fields(r); err != nil {
			return err
		}
	}
	if f.ready == nil || f.ready(r) || refused.NeedsPreview {
		var c accessview.Change
		c, err = f.prepare(r)
		if locked := unlessForced(r, c, nil); locked != nil {
			err, data.MayForce = locked, true
		} else if err == nil {
			data.Change, data.Plan, data.Word = &c, planOf(c), f.wordFor(r, c)
		}
	}
	page := ui.Page{
		Title: f.action.title(), Section: ui.Access, Crumbs: []ui.Link{{Text: string(f.tab), URL: data.Back}}, Data: data,
	}
	return f.templates.Render(w, r, f.file, page.Refused(err).Refused(refusal))
}

func (f form) submit(w http.ResponseWriter, r *web.Request) error {
	previewed, err := f.prepare(r)
	c := previewed
	if err == nil && f.narrow != nil {
		c, err = f.narrow(r)
	}
	err = unlessForced(r, c, err)
	if err == nil && c.NeedsPreview && r.Param("plan") == "" {
		return f.render(w, r, c, web.Errorf(http.StatusConflict, "nothing was changed yet; check the preview, and confirm it"))
	}
	// If the preview is out of date, it may have asked for another word. Then apply refuses it.
	if word := f.wordFor(r, c); err == nil && word != "" && web.CheckPlan(r.Param("plan"), planOf(previewed)) == nil {
		if err := r.Confirmed(word); err != nil {
			return f.render(w, r, c, err)
		}
	}
	if err := f.action.apply(r, c, previewed, err); err != nil {
		return f.render(w, r, c, err)
	}
	return web.Redirect(w, r, f.tab.path(), c.Done)
}

// previewAsked reports whether the form that leads to a preview has been sent.
func previewAsked(r *web.Request) bool { return r.Param("preview") != "" }
