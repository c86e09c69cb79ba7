package groupweb

import (
	"embed"
	"errors"
	"html/template"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/admin"
)

// maxResetBody has room for the plan of adminrelay.MaxPartitions partitions in as many topics.
const maxResetBody = 4 << 20

//go:embed templates/*.html
var files embed.FS

// Routes returns the pages and the JSON routes.
func Routes() []web.Route {
	p := pages{ui.NewTemplates(files, template.FuncMap{
		"isRebalancing": isRebalancing, "verdictClass": ui.VerdictClass, "ranges": ranges, "recordURL": recordURL,
		"tasks": taskLines, "skipURL": skipURL, "queueOfReplays": queueOfReplays,
	})}
	return []web.Route{
		web.Get(web.API+"/groups", listGroups),
		web.Get(web.API+"/groups/{group}", getGroup),
		web.Delete(web.API+"/groups/{group}", deleteGroup),
		web.Get(web.API+"/groups/{group}/explain", explainGroup),
		web.Post(web.API+"/groups/{group}/reset", resetGroup),

		web.Get("/groups", p.list),
		web.Get("/groups/{group}", p.group),
		web.Get("/groups/{group}/reset", p.previewReset),
		web.Form("/groups/{group}/reset", maxResetBody, p.applyReset),
		web.Get("/groups/{group}/delete", p.confirmDelete),
		web.Form("/groups/{group}/delete", web.MaxBody, p.delete),
	}
}

// list returns the groups that the parameters of r select.
func list(r *web.Request) (groupview.Listing, error) {
	q, err := r.List()
	if err != nil {
		return groupview.Listing{}, err
	}
	verdicts, err := groupexplain.ParseVerdicts(r.Param("verdict"))
	if err != nil {
		return groupview.Listing{}, err
	}
	return groupview.List(r.Context(), r.Caller, groupview.Query{
		Query: q, Topic: r.Param("topic"), Type: r.Param("type"), State: r.Param("state"), Verdicts: verdicts,
	})
}

// describe returns the group of r. The usual parameters of a list select its partitions.
func describe(r *web.Request) (groupview.Detail, error) {
	partitions, err := r.List()
	if err != nil {
		return groupview.Detail{}, err
	}
	members := listing.Query{Limit: partitions.Limit, After: r.Param("members_after")}
	return groupview.Describe(r.Context(), r.Caller, r.Name("group"), members, partitions)
}

// apply applies a plan to the group of r.
func apply(r *web.Request, token string) (groupview.Plan, error) {
	plan, err := groupview.Apply(r.Context(), r.Caller, r.Name("group"), token)
	if errors.Is(err, admin.ErrOutdated) {
		err = web.Errorf(http.StatusConflict, "%v", err)
	}
	return plan, r.Audit("reset offsets", err, "group", r.Name("group"), "offsets", len(plan.Moves))
}

// remove deletes the group of r.
func remove(r *web.Request) error {
	id := r.Name("group")
	return r.Audit("delete group", groupview.Delete(r.Context(), r.Caller, id), "group", id)
}
