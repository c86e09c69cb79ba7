package topicweb

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// parseBefore reads the first record to keep. Unlike the command it takes no negative number, which a script may have
// been given for an unknown offset.
func parseBefore(text string) (admin.Position, error) {
	position, err := admin.ParsePosition(web.RestoreZoneSign(text), time.Now().UTC())
	if _, numberErr := strconv.ParseFloat(text, 64); err != nil || numberErr == nil && text[0] == '-' {
		return position, web.BadRequest("before=%.100q: must be an offset, an age such as 7d, a time such as "+
			"2026-01-31T08:00:00Z, or end", text)
	}
	return position, nil
}

func planTrim(r *web.Request, before, partitions, token string) (_ admin.TrimPlan, err error) {
	topic := r.Name("topic")
	t := admin.Trim{Token: token, Input: fmt.Sprintf("%q %q %q", topic, partitions, before)}
	if t.Before, err = parseBefore(before); err != nil {
		return admin.TrimPlan{}, err
	}
	t.Count = func(ctx context.Context, q protocol.CountQuery) (map[int32]int64, error) {
		return recordview.Count(ctx, r.Caller, q)
	}
	selection := admin.Selection{topic: {cmp.Or(partitions, "all")}}
	if t.Partitions, err = adminrelay.Select(r.Context(), r.Caller, api.Delete, selection); err != nil {
		return admin.TrimPlan{}, err
	}
	return admin.PlanTrim(r.Context(), adminrelay.Cluster(r.Caller), t)
}

// trim plans a trim of the request's topic, and unless dryRun is set carries it out. With the token of a preview, it
// deletes up to the offsets of that preview.
func trim(r *web.Request, before, partitions, token string, dryRun bool) (plan admin.TrimPlan, err error) {
	if plan, err = planTrim(r, strings.TrimSpace(before), strings.TrimSpace(partitions), token); err == nil {
		err = web.CheckPlan(token, plan.Token)
	}
	if dryRun {
		return plan, err
	}
	if err == nil {
		err = plan.Apply(r.Context(), adminrelay.Cluster(r.Caller))
	}
	var starts []string
	for _, cut := range plan.Cuts {
		starts = append(starts, fmt.Sprintf("%d:%d", cut.Partition, cut.NewStart))
	}
	return plan, r.Audit("trim topic", err, "topic", r.Name("topic"), "records", plan.Records,
		"starts", strings.Join(starts, ","))
}

// position is a string, or an offset as a number.
type position string

// UnmarshalJSON implements json.Unmarshaler.
func (p *position) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		*p = position(text)
		return nil
	}
	return json.Unmarshal(text, (*string)(p))
}

func trimTopic(w http.ResponseWriter, r *web.Request) error {
	var body struct {
		Before     position `json:"before"`
		Partitions string   `json:"partitions"`
	}
	dryRun, err := r.ReadChange(&body, "dry_run", "plan")
	if err != nil {
		return err
	}
	plan, err := trim(r, string(body.Before), body.Partitions, r.Param("plan"), dryRun)
	return respond(w, struct {
		DryRun bool `json:"dry_run"`
		admin.TrimPlan
	}{dryRun, plan}, err)
}

type trimData struct {
	Topic, Word string
	Plan        *admin.TrimPlan
}

func (h *handlers) trimPage(w http.ResponseWriter, r *web.Request, refused *web.Problem) error {
	t, err := topicview.Get(r.Context(), r.Caller, r.Name("topic"))
	if err != nil {
		return err
	}
	d := trimData{Topic: t.Name, Word: ui.ConfirmWord(t.Name, "trim")}
	if r.Param("before") != "" {
		if plan, err := trim(r, r.Param("before"), r.Param("partitions"), "", true); err == nil {
			d.Plan = &plan
		} else if refused == nil {
			refused = web.ProblemOf(err)
		}
	}
	return h.render(w, r, "trim.html", changePage("Trim", t.Name, d), refused)
}

func trimForm(r *web.Request) (path, message string, err error) {
	if err := r.Confirmed(ui.ConfirmWord(r.Name("topic"), "trim")); err != nil {
		return "", "", err
	}
	plan, err := trim(r, r.Param("before"), r.Param("partitions"), r.Param("plan"), false)
	message = "Deleted " + plan.Qualifier() + prose.Count(plan.Records, "record") + "."
	return ui.TopicURL(r.Name("topic")) + "/partitions", message, err
}
