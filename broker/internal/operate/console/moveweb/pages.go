package moveweb

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/moveview"
)

type pages struct{ templates *ui.Templates }

type listData struct {
	moveview.Moves
	Clustered bool
}

func (p pages) list(w http.ResponseWriter, r *web.Request) error {
	moves, err := list(r)
	if err != nil {
		return err
	}
	page := ui.BrokersPage(ui.MovesTab)
	page.Silent, page.Refresh, page.Data = moves.Silent, true, listData{moves, len(r.Caller.Cluster().Brokers) > 1}
	return p.templates.Render(w, r, "list.html", page)
}

// form is a change with a preview.
type form struct {
	change, title, file string
	word, done          string // what the user types to confirm, and the start of the message afterwards
	needs               string // the parameter without which there is no preview yet
	plan                func(*web.Request) (moveview.Plan, error)
}

func starting() form {
	return form{startChange, "Move replicas", "new.html", "move", "Started ", "value", planMoves}
}

func cancelling() form {
	return form{cancelChange, "Cancel moves", "cancel.html", "cancel", "Cancelled ", "", planCancel}
}

func planMoves(r *web.Request) (moveview.Plan, error) {
	var numbers []int32
	for field := range strings.FieldsSeq(strings.ReplaceAll(r.Param("value"), ",", " ")) {
		n, err := strconv.ParseUint(field, 10, 31)
		if err != nil {
			return moveview.Plan{}, web.BadRequest("%.100q is not a number; write brokers as in 1, 2, 3", field)
		}
		numbers = append(numbers, int32(n))
	}
	t := moveview.Target{Topics: strings.Fields(r.Param("topics")), Throttle: strings.TrimSpace(r.Param("throttle"))}
	switch to := r.Param("to"); {
	case to == "replicas":
		t.Replicas = numbers
	case to == "away_from":
		t.AwayFrom = numbers
	case to == "replication_factor" && len(numbers) == 1 && numbers[0] == int32(int16(numbers[0])):
		t.Factor = new(int16(numbers[0]))
	case to == "replication_factor":
		return moveview.Plan{}, web.BadRequest("%.100q is not a number of replicas, such as 3", r.Param("value"))
	}
	return moveview.PlanMoves(r.Context(), r.Caller, t)
}

type previewData struct {
	Plan              *moveview.Plan
	Fingerprint, Word string
	Copied, Total     int64
	Brokers           []int32
}

func (p pages) preview(f form) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error { return p.render(w, r, f, nil) }
}

func (p pages) render(w http.ResponseWriter, r *web.Request, f form, refused error) error {
	page := ui.Page{Title: f.title, Section: ui.Brokers, Crumbs: []ui.Link{{Text: "Moves", URL: "/moves"}}}
	d := previewData{Word: f.word, Brokers: r.Caller.Cluster().IDs()}
	if f.needs == "" || r.Param(f.needs) != "" {
		plan, err := f.plan(r)
		if refused = cmp.Or(refused, err); err == nil {
			d.Plan, d.Fingerprint, page.Silent = &plan, fingerprint(f.change, plan), plan.Silent
			d.Copied, d.Total = plan.Bytes()
		}
	}
	page.Data = d
	return p.templates.Render(w, r, f.file, page.Refused(refused))
}

func (p pages) submit(f form) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		if err := r.Confirmed(f.word); err != nil {
			return p.render(w, r, f, err)
		}
		plan, err := f.plan(r)
		if err = apply(r, f.change, plan, err); err != nil {
			return p.render(w, r, f, err)
		}
		return web.Redirect(w, r, "/moves", f.done+prose.Count(len(plan.Moves), "move")+".")
	}
}
