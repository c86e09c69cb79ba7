package topicweb

import (
	"fmt"
	"math"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/admin/consequence"
)

// grow gives the request's topic a total number of partitions. A total, unlike a number to add, can be sent twice.
func grow(r *web.Request, total *int32, dryRun bool) error {
	if total == nil {
		return web.BadRequest("partitions is missing; give the new number of partitions in all")
	}
	err := topicview.AddPartitions(r.Context(), r.Caller, r.Name("topic"), *total, dryRun)
	if dryRun {
		return err
	}
	return r.Audit("add partitions", err, "topic", r.Name("topic"), "partitions", *total)
}

func addPartitions(w http.ResponseWriter, r *web.Request) error {
	var body struct {
		Partitions *int32 `json:"partitions"`
	}
	dryRun, err := r.ReadChange(&body, "dry_run")
	if err == nil {
		err = grow(r, body.Partitions, dryRun)
	}
	return respond(w, map[string]any{"dry_run": dryRun, "partitions": body.Partitions}, err)
}

type growData struct {
	topicview.Detail
	Total *int32 // nil unless it has been checked
}

// Consequence returns the sentence about more partitions for this topic.
func (d growData) Consequence() string {
	if d.Retention != nil && d.Retention.Compact {
		return consequence.Of(consequence.AddCompactedPartitions).Sentence()
	}
	return consequence.Of(consequence.AddPartitions).Sentence()
}

func (h *handlers) growPage(w http.ResponseWriter, r *web.Request, refused *web.Problem) (err error) {
	var d growData
	if d.Detail, err = topicview.Get(r.Context(), r.Caller, r.Name("topic")); err != nil {
		return err
	}
	if r.Param("partitions") != "" && refused == nil {
		total, err := optionalInt[int32](r, "partitions", 1, math.MaxInt32)
		if err == nil {
			err = grow(r, total, true)
		}
		if d.Total = total; err != nil {
			d.Total, refused = nil, web.ProblemOf(err)
		}
	}
	return h.render(w, r, "grow.html", changePage("Add partitions", d.Name, d), refused)
}

func growForm(r *web.Request) (path, message string, err error) {
	total, err := optionalInt[int32](r, "partitions", 1, math.MaxInt32)
	if err == nil {
		err = grow(r, total, false)
	}
	if err != nil {
		return "", "", err
	}
	return ui.TopicURL(r.Name("topic")) + "/partitions", fmt.Sprintf("The topic now has %d partitions.", *total), nil
}
