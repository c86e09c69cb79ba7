package moveweb

import (
	"embed"
	"fmt"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/moveview"
)

//go:embed templates
var files embed.FS

// Routes returns the pages and the JSON routes.
func Routes() []web.Route {
	p := pages{ui.NewTemplates(files, nil)}
	return []web.Route{
		web.Get(web.API+"/moves", listMoves),
		web.Post(web.API+"/moves", startMoves),
		web.Delete(web.API+"/moves", cancelMoves),

		web.Get("/moves", p.list),
		web.Get("/moves/new", p.preview(starting())),
		web.Form("/moves/new", web.MaxBody, p.submit(starting())),
		web.Get("/moves/cancel", p.preview(cancelling())),
		web.Form("/moves/cancel", web.MaxBody, p.submit(cancelling())),
	}
}

// The changes, as the audit log names them.
const (
	startChange  = "start moves"
	cancelChange = "cancel moves"
)

func list(r *web.Request) (moveview.Moves, error) {
	q, err := r.List()
	if err != nil {
		return moveview.Moves{}, err
	}
	return moveview.List(r.Context(), r.Caller, q)
}

func planCancel(r *web.Request) (moveview.Plan, error) {
	return moveview.PlanCancel(r.Context(), r.Caller, strings.Fields(r.Param("topics")))
}

func fingerprint(change string, plan moveview.Plan) string {
	if plan.Throttle > 0 {
		return web.Fingerprint(change, plan.Assignments(), plan.Throttle)
	}
	return web.Fingerprint(change, plan.Assignments())
}

// apply carries out a plan, unless planning has failed or the plan is not the one that the user has seen.
func apply(r *web.Request, change string, plan moveview.Plan, err error) error {
	if err == nil {
		err = web.CheckPlan(r.Param("plan"), fingerprint(change, plan))
	}
	if err == nil {
		err = plan.Apply(r.Context(), r.Caller)
	}
	moves := make([]string, len(plan.Moves))
	for i, m := range plan.Moves {
		moves[i] = fmt.Sprintf("%v %v to %v", m.ID, m.From, m.To)
	}
	return r.Audit(change, err, "partitions", len(moves), "moves", strings.Join(moves, ", "), "throttle", plan.Throttle)
}

func listMoves(w http.ResponseWriter, r *web.Request) error {
	moves, err := list(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, moves)
}

func startMoves(w http.ResponseWriter, r *web.Request) error {
	var target moveview.Target
	dryRun, err := r.ReadChange(&target, "dry_run", "plan")
	if err != nil {
		return err
	}
	plan, err := moveview.PlanMoves(r.Context(), r.Caller, target)
	if !dryRun {
		err = apply(r, startChange, plan, err)
	}
	return respond(w, planned{dryRun, plan, fingerprint(startChange, plan)}, err)
}

func cancelMoves(w http.ResponseWriter, r *web.Request) error {
	dryRun, err := r.ReadChange(nil, "dry_run", "plan", "topics")
	if err != nil {
		return err
	}
	if r.URL.Query().Has("topics") && strings.TrimSpace(r.Param("topics")) == "" { // a script's variable may be empty
		return web.BadRequest("topics is empty, so nothing was changed; to cancel all moves, leave it out")
	}
	plan, err := planCancel(r)
	if !dryRun {
		err = apply(r, cancelChange, plan, err)
	}
	return respond(w, planned{dryRun, plan, fingerprint(cancelChange, plan)}, err)
}

type planned struct {
	DryRun bool `json:"dry_run"`
	moveview.Plan
	Fingerprint string `json:"plan"`
}

func respond(w http.ResponseWriter, p planned, err error) error {
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, p)
}
