package txnview

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/operate/inspect/refusalview"
)

// Listed is a page of the open transactions. The summary is about all of them.
type Listed struct {
	Summary []string `json:"summary"`
	listing.Page[Transaction]
	Truncated bool `json:"truncated"`
	// Incomplete says that a coordinator or a partition is not available, so there may be other transactions.
	Incomplete bool                `json:"incomplete"`
	Silent     []relay.Unreachable `json:"silent_brokers"`
}

// listOpen returns all transactions that are open in a partition or at a coordinator.
func listOpen(ctx context.Context, c relay.Caller) (r Report, complete bool, err error) {
	s := newSearch(c)
	open, err := s.holding(ctx, Scope{Later: true})
	if err != nil {
		return Report{}, false, err
	}
	all, err := s.coordinators(ctx, coordinatorQuery{Open: true})
	if err != nil {
		return Report{}, false, err
	}
	listed := make(map[int64]bool)
	for _, t := range open {
		if t.State != "" {
			listed[t.ProducerID] = true
		}
	}
	// These have written nothing yet, or only where the user cannot look.
	for _, t := range all.found {
		if !listed[t.Producer.ID] {
			open, listed[t.Producer.ID] = append(open, t.transaction(nil)), true
		}
	}
	r = s.report(open)
	r.Summary = s.summarize(r)
	return r, s.complete(all) && len(s.silent) == 0 && s.offline == 0, nil
}

// List returns one page of the open transactions, by default the oldest first. The search looks at the
// transactional id, the producer id, the status, the client and the topics.
func List(ctx context.Context, c relay.Caller, q listing.Query) (Listed, error) {
	var complete bool
	r, err := withRefusals(ctx, c, refusalview.Scope{Transactions: true}, func() (r Report, err error) {
		r, complete, err = listOpen(ctx, c)
		return r, err
	})
	if err != nil {
		return Listed{}, err
	}
	q.Sort = cmp.Or(q.Sort, "since")
	page, err := listing.Table[Transaction]{
		Name:     uniqueName,
		Searched: searchedText,
		Columns: map[string]func(*Transaction) listing.Value{
			"transactional_id": func(t *Transaction) listing.Value { return listing.Text(sortedID(t)) },
			"status":           func(t *Transaction) listing.Value { return listing.Text(string(t.Status)) },
			"since":            func(t *Transaction) listing.Value { return listing.Number(t.Since.UnixMilli()) },
			"records_waiting":  func(t *Transaction) listing.Value { return listing.Number(t.Waiting) },
		},
	}.Page(r.Transactions, q)
	return Listed{r.Summary, page, r.Truncated, !complete, r.Silent}, err
}

// uniqueName does without the transactional id, which may be hidden.
func uniqueName(t *Transaction) string {
	if len(t.Partitions) == 0 {
		return fmt.Sprintf("\x00%020d", t.ProducerID)
	}
	first := t.Partitions[0]
	return fmt.Sprintf("%s\x00%010d%020d", first.Topic, first.Partition, first.Behind)
}

func searchedText(t *Transaction) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n%d\n%s\n%s\n%s", t.ID, t.ProducerID, t.Status, t.ClientID, t.Address)
	for _, p := range t.Partitions {
		fmt.Fprintf(&text, "\n%s-%d", p.Topic, p.Partition)
	}
	return text.String()
}

// sortedID returns the start of the id, since a cursor has to carry it in a URL.
func sortedID(t *Transaction) string { return t.ID[:min(len(t.ID), 255)] }
