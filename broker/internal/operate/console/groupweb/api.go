package groupweb

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/internal/admin"
)

// listedGroup has the path of a group, since JSON cannot carry an id that is not UTF-8.
type listedGroup struct {
	groupview.Row
	Path string `json:"path"`
}

func listGroups(w http.ResponseWriter, r *web.Request) error {
	groups, err := list(r)
	if err != nil {
		return err
	}
	items := make([]listedGroup, len(groups.Items))
	for i, g := range groups.Items {
		items[i] = listedGroup{g, web.API + ui.GroupURL(g.ID)}
	}
	return web.JSON(w, http.StatusOK, struct {
		Items []listedGroup `json:"items"`
		groupview.Listing
	}{items, groups})
}

// getGroup adds the history of the lag if it is asked for, because that takes an answer from every broker.
func getGroup(w http.ResponseWriter, r *web.Request) error {
	span, err := history.ParseSpan(r.Param("span"))
	if err != nil {
		return err
	}
	var body struct {
		groupview.Detail
		History *history.Series `json:"lag_history,omitempty"`
	}
	if body.Detail, err = describe(r); err != nil {
		return err
	}
	if r.Param("span") != "" {
		lag, silent, err := history.GroupLag(r.Context(), r.Caller, body.ID, span)
		if err != nil {
			return err
		}
		body.History, body.Silent = &lag, relay.JoinUnreachable(body.Silent, silent)
	}
	return web.JSON(w, http.StatusOK, body)
}

func explainGroup(w http.ResponseWriter, r *web.Request) error {
	explanation, err := groupexplain.Explain(r.Context(), r.Caller, r.Name("group"))
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, explanation)
}

func deleteGroup(w http.ResponseWriter, r *web.Request) error {
	if err := r.NoBody(); err != nil {
		return err
	}
	if err := remove(r); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// resetBody has either a target or the plan of an earlier dry run.
type resetBody struct {
	To     string          `json:"to"`
	Time   json.RawMessage `json:"time"` // text, or milliseconds as a number
	Offset *web.Int64      `json:"offset"`
	Shift  *web.Int64      `json:"shift"`
	Topics []string        `json:"topics"`
	Share  bool            `json:"share"`
	DryRun bool            `json:"dry_run"`
	Plan   string          `json:"plan"`
}

func resetGroup(w http.ResponseWriter, r *web.Request) error {
	if err := r.OnlyParams("dry_run"); err != nil {
		return err
	}
	var body resetBody
	if err := r.ReadJSON(&body, maxResetBody); err != nil {
		return err
	}
	dryRun, err := r.DryRun()
	if err != nil {
		return err
	}
	body.DryRun = body.DryRun || dryRun
	plan, err := body.run(r)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, struct {
		DryRun bool `json:"dry_run"`
		groupview.Plan
	}{body.DryRun, plan})
}

func (b resetBody) run(r *web.Request) (groupview.Plan, error) {
	if b.Plan != "" {
		if b.To != "" || b.values() != "" || b.Topics != nil || b.Share || b.DryRun {
			return groupview.Plan{}, web.BadRequest(`a plan is applied as it is; send "plan" without other fields`)
		}
		return apply(r, b.Plan)
	}
	reset, err := b.reset()
	if err != nil {
		return groupview.Plan{}, err
	}
	plan, err := groupview.Preview(r.Context(), r.Caller, r.Name("group"), reset)
	if err == nil && !b.DryRun {
		_, err = apply(r, plan.Token)
	}
	return plan, err
}

// values names the fields that belong to a target and are set.
func (b resetBody) values() string {
	var names []string
	if b.Time != nil {
		names = append(names, "time")
	}
	if b.Offset != nil {
		names = append(names, "offset")
	}
	if b.Shift != nil {
		names = append(names, "shift")
	}
	return strings.Join(names, " and ")
}

func (b resetBody) reset() (reset admin.Reset, err error) {
	reset = admin.Reset{Topics: b.Topics, Share: b.Share}
	values := b.values()
	switch to := cmp.Or(b.To, values); {
	case b.Topics != nil && len(b.Topics) == 0:
		// A script whose selection came out empty must not reset everything.
		err = web.BadRequest(`"topics" is empty; name some, or leave it out to reset all topics of the group`)
	case values == "" && (to == "earliest" || to == "latest"):
		err = setTarget(&reset, to, "")
	case values == to && to == "time":
		err = setTarget(&reset, to, strings.Trim(string(b.Time), `"`))
	case values == to && to == "offset":
		reset.To = admin.AtOffset(int64(*b.Offset))
	case values == to && to == "shift":
		reset.Shift = new(int64(*b.Shift))
	default:
		err = web.BadRequest(`the body has to=%.40q and %s; send one target: {"to":"earliest"}, {"to":"latest"}, `+
			`{"time":"2h"}, {"offset":100} or {"shift":-10}`, b.To, cmp.Or(values, "no time, offset or shift"))
	}
	return reset, err
}
