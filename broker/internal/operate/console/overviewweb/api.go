package overviewweb

import (
	"net/http"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/history"
)

func getStats(w http.ResponseWriter, r *web.Request) error {
	summary, err := brokerview.Summarize(r.Context(), r.Caller)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, summary)
}

func getBrokers(w http.ResponseWriter, r *web.Request) error {
	listed, err := brokerview.List(r.Context(), r.Caller)
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, struct {
		Items  []brokerview.Broker `json:"items"`
		Total  int                 `json:"total"`
		Silent []relay.Unreachable `json:"silent_brokers"`
	}{listed.Brokers, len(listed.Brokers), listed.Silent})
}

// getHistory answers with the series of the cluster, or with those of one topic or group.
func getHistory(w http.ResponseWriter, r *web.Request) error {
	span, err := history.ParseSpan(r.Param("span"))
	if err != nil {
		return err
	}
	answer := struct {
		Span   history.Span        `json:"span"`
		Series any                 `json:"series"`
		Silent []relay.Unreachable `json:"silent_brokers"`
	}{Span: span}
	switch query := r.URL.Query(); {
	case query.Has("topic") && query.Has("group"):
		return web.BadRequest("topic and group cannot be combined; ask for one at a time")
	case query.Has("topic"):
		answer.Series, answer.Silent, err = history.TopicTraffic(r.Context(), r.Caller, query.Get("topic"), span)
	case query.Has("group"): // the empty id is a group too
		var lag history.Series
		lag, answer.Silent, err = history.GroupLag(r.Context(), r.Caller, query.Get("group"), span)
		answer.Series = map[string]history.Series{"lag": lag}
	default:
		answer.Series, answer.Silent, err = history.Totals(r.Context(), r.Caller, span)
	}
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, answer)
}
