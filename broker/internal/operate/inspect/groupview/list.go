package groupview

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/operate/inspect/listing"
)

// MaxListedTopics limits the topics that a row of a list names.
const MaxListedTopics = 10

// Query selects a page of groups. The columns are type, state, members, lag and lag_ms.
type Query struct {
	listing.Query
	Topic string `json:"topic,omitempty"` // only groups with an offset or an assignment in it
	// TopicLag leaves other topics out of each row.
	TopicLag bool   `json:"topic_lag,omitempty"`
	Type     string `json:"type,omitempty"`  // one of Types
	State    string `json:"state,omitempty"` // one of States, in any case
	// Verdicts are those of package groupexplain, of which a group must have one.
	Verdicts []string `json:"verdicts,omitempty"`
}

// Types returns the types of group.
func Types() []string { return []string{"classic", "consumer", "share", "streams"} }

// States returns the states that a group of any type can be in.
func States() []string {
	return []string{"Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady"}
}

func (q Query) check() error {
	if q.Type != "" && !slices.Contains(Types(), q.Type) {
		return invalid("type=%.40q: must be one of %s", q.Type, strings.Join(Types(), ", "))
	}
	isState := func(s string) bool { return strings.EqualFold(s, q.State) }
	if q.State != "" && !slices.ContainsFunc(States(), isState) {
		return invalid("state=%.40q: must be one of %s", q.State, strings.Join(States(), ", "))
	}
	return nil
}

// Row is a group in a list.
type Row struct {
	Summary
	// Verdict is empty if the coordinator ran out of time.
	Verdict string `json:"verdict,omitempty"`
	// Trend is the lag in the last ten minutes. It is empty unless package history records the group.
	Trend history.Series `json:"trend"`
}

// Listing is a page of groups, and what is missing from it.
type Listing struct {
	listing.Page[Row]
	Silent      []relay.Unreachable `json:"silent_brokers"`
	Unavailable []Unavailable       `json:"unavailable_coordinators"`
	// Unjudged counts the groups that a filter by verdict has left out, because it had no time for them.
	Unjudged int `json:"unjudged_groups,omitempty"`
}

// Unavailable is partitions of __consumer_offsets whose groups cannot be listed.
type Unavailable struct {
	Broker     int32   `json:"broker"` // -1 if they have no leader
	Reason     string  `json:"reason"` // Loading, Offline or NoLeader
	Partitions []int32 `json:"partitions"`
}

// The reasons why a coordinator is unavailable.
const (
	Loading  = "loading"
	Offline  = "offline"
	NoLeader = "no_leader"
)

// brokerList is one coordinator's part of a Listing.
type brokerList struct {
	Page        listing.Page[rankedRow]
	Unavailable []Unavailable
	Judges      bool // always true, or releases 0.7 and 0.8 drop the page when they filter by verdict
	Unjudged    int
}

// rank is what a group is sorted by. A lag that is not known is -1.
//
// The lag of a Row is measured again, and may differ from that of its rank. Cursors go by the rank, or the next page
// would skip the groups in between.
type rank struct {
	ID              rawID
	Type, State     string
	Members         int
	Records, Millis int64
	verdict         string // travels in the Row
}

type rankedRow struct {
	Rank rank
	Row  Row // without its ID
}

func tableOf[T any](rankOf func(*T) *rank) listing.Table[T] {
	return listing.Table[T]{
		Name: func(row *T) string { return string(rankOf(row).ID) },
		Columns: map[string]func(*T) listing.Value{
			"type":    func(row *T) listing.Value { return listing.Text(rankOf(row).Type) },
			"state":   func(row *T) listing.Value { return listing.Text(rankOf(row).State) },
			"members": func(row *T) listing.Value { return listing.Number(rankOf(row).Members) },
			"lag":     func(row *T) listing.Value { return listing.Number(rankOf(row).Records) },
			"lag_ms":  func(row *T) listing.Value { return listing.Number(rankOf(row).Millis) },
		},
	}
}

// List returns a page of the groups of all coordinators.
func List(ctx context.Context, c relay.Caller, q Query) (Listing, error) {
	replies, silent, err := relay.AskAll(ctx, c, askList, q)
	if err != nil {
		return Listing{}, err
	}
	out := Listing{Silent: silent, Unavailable: []Unavailable{}}
	pages := make([]listing.Page[rankedRow], len(replies))
	for i, r := range replies {
		pages[i] = r.Value.Page
		out.Unjudged += r.Value.Unjudged
		for _, u := range r.Value.Unavailable {
			// Every broker knows which partitions have no leader.
			if u.Reason != NoLeader || r.Broker == c.Cluster().Self {
				out.Unavailable = append(out.Unavailable, u)
			}
		}
	}
	merged, err := tableOf(func(r *rankedRow) *rank { return &r.Rank }).Merge(pages, q.Query)
	if err != nil {
		return Listing{}, err
	}
	out.Total, out.Next, out.Items = merged.Total, merged.Next, make([]Row, len(merged.Items))
	for i, r := range merged.Items {
		out.Items[i] = r.Row
		out.Items[i].ID = string(r.Rank.ID)
	}
	sortByShownLag(out.Items, q.Sort)
	return out, nil
}

// sortByShownLag corrects the order of a page for the differences between its ranks and its rows.
func sortByShownLag(rows []Row, sort string) {
	column, descending := strings.CutPrefix(sort, "-")
	if !isLagColumn(column) {
		return
	}
	slices.SortStableFunc(rows, func(a, b Row) int {
		if descending {
			a, b = b, a
		}
		return cmp.Compare(a.Lag.column(column), b.Lag.column(column))
	})
}

func isLagColumn(column string) bool { return column == "lag" || column == "lag_ms" }

// column returns the value by which a column of lag is sorted.
func (l Lag) column(name string) int64 {
	value := l.Records
	if name == "lag_ms" {
		value = l.Millis
	}
	if value == nil {
		return -1
	}
	return *value
}
