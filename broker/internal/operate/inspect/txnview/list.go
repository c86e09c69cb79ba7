package txnview

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
)

// Listed is a page of the transactions that hold something back. The summary is about all of them.
type Listed struct {
	Summary []string `json:"summary"`
	listing.Page[Transaction]
	Truncated bool                `json:"truncated"`
	Silent    []relay.Unreachable `json:"silent_brokers"`
}

// List returns one page of what Holding finds in all topics, by default the oldest first. The search looks at the
// transactional id, the producer id, the status, the client and the topics.
func List(ctx context.Context, c relay.Caller, q listing.Query) (Listed, error) {
	r, err := explainAll(ctx, c)
	if err != nil {
		return Listed{}, err
	}
	q.Sort = cmp.Or(q.Sort, "since")
	page, err := listing.Table[Transaction]{
		// A partition is held back by one transaction, whereas ids may be hidden.
		Name: func(t *Transaction) string {
			return fmt.Sprintf("%s\x00%010d", t.Partitions[0].Topic, t.Partitions[0].Partition)
		},
		Searched: searchedText,
		Columns: map[string]func(*Transaction) listing.Value{
			"transactional_id": func(t *Transaction) listing.Value { return listing.Text(sortedID(t)) },
			"status":           func(t *Transaction) listing.Value { return listing.Text(string(t.Status)) },
			"since":            func(t *Transaction) listing.Value { return listing.Number(t.Since.UnixMilli()) },
			"records_waiting":  func(t *Transaction) listing.Value { return listing.Number(t.Waiting) },
		},
	}.Page(r.Transactions, q)
	return Listed{r.Summary, page, r.Truncated, r.Silent}, err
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
