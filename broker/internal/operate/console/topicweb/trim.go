package topicweb

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/topicview"
)

// parseTrim reads the first record to keep, as `gregor topic trim --before` does.
func parseTrim(topic, before, partitions string, now time.Time) (t topicview.Trim, err error) {
	t = topicview.Trim{Topic: topic, Partitions: strings.TrimSpace(partitions), Asked: strings.TrimSpace(before)}
	if t.Asked == "end" {
		return t, nil
	}
	if offset, err := strconv.ParseUint(t.Asked, 10, 63); err == nil {
		t.Offset = new(int64(offset))
		return t, nil
	}
	_, numberErr := strconv.ParseFloat(t.Asked, 64) // ParseTime would take +5 for a time, and -0 for an age
	if t.Time, err = web.ParseTime("before", t.Asked, now); err != nil || numberErr == nil {
		return t, web.BadRequest("before=%.100q: must be an offset, an age such as 7d, a time such as "+
			"2026-01-31T08:00:00Z, or end", t.Asked)
	}
	if t.Time.After(now) { // a mistyped year or time zone must not empty the topic
		return t, web.BadRequest("before=%.100q is in the future; to delete everything, write end", t.Asked)
	}
	return t, nil
}

// trim plans a trim of the request's topic, and unless dryRun is set carries it out. With the token of a preview, it
// deletes up to the offsets of that preview.
func trim(r *web.Request, before, partitions, token string, dryRun bool) (plan topicview.TrimPlan, err error) {
	t, err := parseTrim(r.Name("topic"), before, partitions, time.Now())
	if err != nil {
		return plan, err
	}
	if plan, err = topicview.PlanTrim(r.Context(), r.Caller, t, token); err == nil {
		err = web.CheckPlan(token, plan.Token)
	}
	if dryRun {
		return plan, err
	}
	if err == nil {
		err = plan.Apply(r.Context(), r.Caller)
	}
	var starts []string
	for _, cut := range plan.Cuts {
		starts = append(starts, fmt.Sprintf("%d:%d", cut.Partition, cut.NewStart))
	}
	return plan, r.Audit("trim topic", err, "topic", t.Topic, "records", plan.Records, "starts", strings.Join(starts, ","))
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
		topicview.TrimPlan
	}{dryRun, plan}, err)
}

type trimData struct {
	Topic, Word string
	Plan        *topicview.TrimPlan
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
	return ui.TopicURL(r.Name("topic")) + "/partitions", "Deleted " + prose.Count(plan.Records, "record") + ".", err
}
