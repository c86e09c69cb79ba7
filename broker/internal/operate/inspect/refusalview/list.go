package refusalview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem/advice"
)

const askRefusals = relay.Question[Scope, []Refusal]("writes.refused")

// Config is what the answers read.
type Config struct {
	NodeID  int32
	Log     *refusal.Log
	Catalog *replica.Catalog
	Now     func() time.Time // the clock of Log
}

// Register makes this broker answer the question about its refusals.
func Register(r *relay.Registry, c Config) { relay.Answer(r, askRefusals, c.answer) }

// Scope selects refusals. The zero Scope selects all writes.
type Scope struct {
	Topic string `json:"topic,omitempty"`
	// Transactions selects those of transactional ids, and TransactionalID those of one.
	Transactions    bool   `json:"transactions,omitempty"`
	TransactionalID string `json:"transactional_id,omitempty"`
	Group           string `json:"group,omitempty"`
	// Requests includes those that are not writes. Release 0.7 would call them writes.
	Requests bool `json:"requests,omitempty"`
}

func (s Scope) selects(r *Refusal) bool {
	return (s.Topic == "" || s.Topic == r.Topic) && (!s.Transactions || r.TransactionalID != "") &&
		(s.TransactionalID == "" || s.TransactionalID == r.TransactionalID) &&
		(s.Group == "" || s.Group == r.Group) && (s.Requests || r.Request == "")
}

// Refusal sums up the requests of one client that were refused for one reason. What the user may not see is empty.
type Refusal struct {
	Reason          refusal.Reason `json:"reason"`
	Request         string         `json:"request,omitempty"` // empty for writes
	Group           string         `json:"group,omitempty"`
	Subject         string         `json:"subject,omitempty"` // of the schema registry
	Topic           string         `json:"topic"`
	TransactionalID string         `json:"transactional_id"`
	Principal       string         `json:"principal"`
	Host            string         `json:"host"`
	ClientID        string         `json:"client_id"`
	Count           int64          `json:"count"`
	LargestBytes    int            `json:"largest_bytes"`
	// Lasting says that they have gone on for long, and are a warning.
	Lasting bool `json:"lasting,omitempty"`
	// StopsWork says that they are lasting, and keep an application from its work.
	StopsWork bool `json:"stops_work,omitempty"`
	// Time, AgeMs, Asked and Error are those of the last one.
	Time    time.Time   `json:"time"`
	AgeMs   int64       `json:"age_ms"`
	Asked   string      `json:"asked_for,omitempty"`
	Error   string      `json:"error"`
	Cause   string      `json:"cause"`
	Fix     string      `json:"fix"`
	Command advice.Line `json:"command,omitempty"`
}

func refusalOf(s refusal.Summary, now time.Time) Refusal {
	return Refusal{
		Reason: s.Reason, Topic: s.Topic, TransactionalID: s.TransactionalID, Group: s.Group,
		Subject: s.Subject, Request: s.Request, Asked: s.Asked,
		Lasting: s.Lasting && s.Stake != refusal.Probe, StopsWork: s.Lasting && s.Stake == refusal.Work,
		Principal: s.Principal, Host: s.Host, ClientID: s.ClientID, Count: s.Count, LargestBytes: s.Size,
		Time: s.Last.UTC(), AgeMs: max(now.Sub(s.Last).Milliseconds(), 0), Error: s.Error,
	}
}

func (c Config) answer(_ context.Context, req api.Request, scope Scope) ([]Refusal, error) {
	return c.visible(req, scope), nil
}

// OfGroups returns the refusals of this broker that the user may see and that stop work, by group.
func (c Config) OfGroups(req api.Request) map[string][]Refusal {
	byGroup := make(map[string][]Refusal)
	for _, r := range c.visible(req, Scope{Requests: true}) {
		if r.Group != "" && r.StopsWork {
			byGroup[r.Group] = append(byGroup[r.Group], r)
		}
	}
	return byGroup
}

func (c Config) visible(req api.Request, scope Scope) (all []Refusal) {
	now := c.Now()
	for _, s := range slices.DeleteFunc(c.Log.Recent(), c.hasTopicNow) {
		r := refusalOf(s, now)
		// The scope comes second, so that it cannot be used to guess a hidden name.
		if r.restrictTo(req) && scope.selects(&r) {
			r.Cause = r.Reason.Cause()
			r.Fix, r.Command = r.Reason.Fix(r.Topic, r.Subject, r.LargestBytes)
			all = append(all, r)
		}
	}
	return all
}

// hasTopicNow reports whether a client has missed a topic that exists by now. It may have learnt that from any broker.
func (c Config) hasTopicNow(s refusal.Summary) bool {
	return (s.Reason == refusal.NoTopic || s.Reason == refusal.TooFewBrokers) && c.Catalog.ByName(s.Topic) != nil
}

// restrictTo removes what the user may not see, and reports whether the rest may be shown.
func (r *Refusal) restrictTo(req api.Request) bool {
	ofCluster := r.Topic == "" && r.TransactionalID == "" && r.Group == ""
	mayDescribeCluster := req.May(api.Describe, api.Cluster())
	if r.Topic != "" && !req.May(api.Describe, api.Topic(r.Topic)) {
		r.Topic, r.Subject, r.Error = "", "", ""
	}
	if r.TransactionalID != "" && !req.May(api.Describe, api.TransactionalID(r.TransactionalID)) {
		r.TransactionalID = ""
	}
	if r.Group != "" && !req.May(api.Describe, api.Group(r.Group)) {
		r.Group = ""
	}
	isOwn := req.Authenticated && r.Principal == req.Principal.String()
	if !mayDescribeCluster && !isOwn {
		// An error can name the user, or a setting.
		r.Principal, r.Host, r.ClientID, r.Error = "", "", "", ""
	}
	return r.Topic != "" || r.TransactionalID != "" || r.Group != "" || (ofCluster && mayDescribeCluster)
}

func (r *Refusal) name() string {
	return fmt.Sprintf("%q %q %q %q %s %s %q %q %s",
		r.Topic, r.Subject, r.TransactionalID, r.Group, r.Reason, r.Request, r.ClientID, r.Principal, r.Host)
}

// Gather returns the refusals of all brokers, the latest first.
func Gather(ctx context.Context, c relay.Caller, scope Scope) ([]Refusal, []relay.Unreachable, error) {
	scope.Requests = true
	replies, silent, err := relay.AskAll(ctx, c, askRefusals, scope)
	var all []Refusal
	for _, reply := range replies {
		all = append(all, reply.Value...)
	}
	all = slices.DeleteFunc(all, func(r Refusal) bool { return !scope.selects(&r) }) // release 0.7 ignores the group
	slices.SortStableFunc(all, func(a, b Refusal) int { return cmp.Compare(a.AgeMs, b.AgeMs) })
	var sums []Refusal
	for _, group := range groupBy(all, (*Refusal).name) {
		sums = append(sums, sum(group))
	}
	return sums, silent, err
}

// groupBy keeps the order of the items, and puts each group where its first item is.
func groupBy[T any, K comparable](items []T, key func(*T) K) (groups [][]T) {
	index := map[K]int{}
	for i := range items {
		k := key(&items[i])
		if _, seen := index[k]; !seen {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], items[i])
	}
	return groups
}

// sum returns the first of some refusals, with the figures of all.
func sum(group []Refusal) Refusal {
	total := group[0]
	for _, r := range group[1:] {
		total.Count += r.Count
		total.Lasting = total.Lasting || r.Lasting
		total.StopsWork = total.StopsWork || r.StopsWork
		if r.LargestBytes > total.LargestBytes {
			total.LargestBytes, total.Command = r.LargestBytes, r.Command
		}
	}
	return total
}

// Listed is a page of the refusals of all brokers.
type Listed struct {
	listing.Page[Refusal]
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// List returns a page of the refusals that the user may see, by default the latest first.
func List(ctx context.Context, c relay.Caller, q listing.Query) (Listed, error) {
	all, silent, err := Gather(ctx, c, Scope{})
	if err != nil {
		return Listed{}, err
	}
	q.Sort = cmp.Or(q.Sort, "-time")
	page, err := listing.Table[Refusal]{
		Name: (*Refusal).name,
		Searched: func(r *Refusal) string {
			return strings.Join([]string{
				r.Topic, r.Subject, r.TransactionalID, r.Group, string(r.Reason), r.ClientID, r.Principal, r.Host,
			}, "\n")
		},
		Columns: map[string]func(*Refusal) listing.Value{
			"time":  func(r *Refusal) listing.Value { return listing.Number(r.Time.UnixMicro()) },
			"count": func(r *Refusal) listing.Value { return listing.Number(r.Count) },
		},
	}.Page(all, q)
	return Listed{page, silent}, err
}
