package txnweb

import (
	"fmt"
	"math"
	"net/http"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/txnview"
)

// abortURL returns the page that aborts a transaction, or "" if it cannot be aborted.
func abortURL(t txnview.Transaction) string {
	switch {
	case t.Status == txnview.Hanging && t.Partitions[0].Behind > 0: // the route is for the oldest of a partition
	case t.Status == txnview.Hanging:
		return fmt.Sprintf("%s/partitions/%d/abort", ui.TopicURL(t.Partitions[0].Topic), t.Partitions[0].Partition)
	case t.ID != "" && (t.Status == txnview.Open || t.Status == txnview.TwoPhase):
		return transactionURL(t.ID) + "/abort"
	}
	return ""
}

type abortPlan struct {
	DryRun bool `json:"dry_run"`
	txnview.Abort
	Plan string `json:"plan"`
}

// abort finds the open transaction of the request's transactional id, or the hanging one of its partition. Unless
// dryRun is set it aborts it, if it is the one that the fingerprint sent is of.
func abort(r *web.Request, sent string, dryRun bool) (p abortPlan, err error) {
	attrs := []any{"transactional_id", r.Name("id")}
	if r.PathValue("id") != "" {
		p.Abort, err = txnview.PlanAbort(r.Context(), r.Caller, r.Name("id"))
	} else {
		var n int64
		if n, err = r.Int("partition", 0, 0, math.MaxInt32); err != nil {
			return p, err
		}
		attrs = []any{"topic", r.Name("topic"), "partition", n}
		p.Abort, err = txnview.PlanAbortHanging(r.Context(), r.Caller, r.Name("topic"), int32(n))
	}
	if p.DryRun, p.Plan = dryRun, web.Fingerprint(attrs, p.Identity); err == nil {
		err, attrs = web.CheckPlan(sent, p.Plan), append(attrs, "producer_id", p.Transaction.ProducerID)
	}
	if dryRun {
		return p, err
	}
	if err == nil {
		err = p.Apply(r.Context(), r.Caller)
	}
	return p, r.Audit("abort transaction", err, attrs...)
}

func abortJSON(w http.ResponseWriter, r *web.Request) error {
	dryRun, err := r.ReadChange(nil, "dry_run", "plan")
	if err != nil {
		return err
	}
	plan, err := abort(r, r.Param("plan"), dryRun)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, plan)
}

// abortWord is what a user types to confirm.
const abortWord = "abort"

func (p pages) previewAbort(w http.ResponseWriter, r *web.Request) error {
	return p.showAbort(w, r, nil)
}

func (p pages) showAbort(w http.ResponseWriter, r *web.Request, refused error) error {
	plan, err := abort(r, "", true)
	if err != nil {
		if refused != nil && web.ProblemOf(refused).Status >= http.StatusInternalServerError {
			return refused // the abort may have been made
		}
		return err
	}
	page := ui.Page{
		Title: "Abort a transaction", Section: ui.Transactions,
		Crumbs: []ui.Link{{Text: "Transactions", URL: "/transactions"}}, Data: plan,
	}
	return p.templates.Render(w, r, "abort.html", page.Refused(refused))
}

func (p pages) abort(w http.ResponseWriter, r *web.Request) error {
	err := r.Confirmed(abortWord)
	if err == nil {
		_, err = abort(r, r.Param("plan"), false)
	}
	if err != nil {
		return p.showAbort(w, r, err)
	}
	return web.Redirect(w, r, "/transactions", "Aborted the transaction.")
}
