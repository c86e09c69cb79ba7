package refusalview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
)

const (
	// maxListed is how many subjects and reasons get a sentence, or a problem, of their own.
	maxListed = 5
	// maxClients is how many clients each of these names.
	maxClients = 3
)

// fault is what refusals with one fix have in common. At most one of its names is set.
type fault struct {
	reason                 refusal.Reason
	topic, transactionalID string
}

func faultOf(reason refusal.Reason, topic, transactionalID string) fault {
	if reason.OfTransaction() && transactionalID != "" {
		return fault{reason: reason, transactionalID: transactionalID}
	}
	return fault{reason: reason, topic: topic}
}

// writes returns words such as `writes to topic "orders"`.
func (f fault) writes(noun string) string {
	switch {
	case f.transactionalID != "":
		return noun + " of transactional id " + prose.Quote(f.transactionalID)
	case f.topic != "":
		return noun + " to topic " + prose.Quote(f.topic)
	}
	return noun
}

// Explain returns sentences about the refusals of all brokers, with their fixes. A broker that does not answer is left
// out in silence, because the rest of an explanation names it.
func Explain(ctx context.Context, c relay.Caller, scope Scope) (sentences []string, err error) {
	all, _, err := gather(ctx, c, scope)
	faultOfOne := func(r *Refusal) fault { return faultOf(r.Reason, r.Topic, r.TransactionalID) }
	groups := groupBy(all, faultOfOne)
	for _, group := range groups[:min(len(groups), maxListed)] {
		total := sum(group)
		text := fmt.Sprintf("Refused %s because %s; %s. To fix it, %s",
			faultOfOne(&total).writes(prose.Count(total.Count, "write")), total.Cause, details(group), total.Fix)
		if total.Command == "" {
			sentences = append(sentences, text+".")
		} else {
			sentences = append(sentences, text+": "+total.Command)
		}
	}
	if rest := len(groups) - maxListed; rest > 0 {
		sentences = append(sentences, fmt.Sprintf("This leaves out %s of refused writes.", prose.Count(rest, "older kind")))
	}
	return sentences, err
}

// details returns a clause about the latest of some refusals, and their clients.
func details(group []Refusal) string {
	var clients []string
	for _, r := range group {
		client := fmt.Sprintf("client %s at %s", prose.Quote(r.ClientID), r.Host)
		if r.Principal != "" && len(clients) <= maxClients && !slices.Contains(clients, client) {
			clients = append(clients, client)
		}
	}
	if len(clients) > maxClients {
		clients[maxClients] = "and others"
	}
	text := "the last was " + prose.Duration(time.Duration(group[0].AgeMs)*time.Millisecond) + " ago"
	if group[0].Error != "" {
		text += " (" + strings.TrimSuffix(group[0].Error, ".") + ")"
	}
	if len(clients) > 0 {
		text += ", from " + strings.Join(clients, ", ")
	}
	return text
}

// Problems is the health check.
func (c Config) Problems() (all []problem.Problem) {
	now := c.Now()
	faultOfOne := func(s *refusal.Summary) fault { return faultOf(s.Reason, s.Topic, s.TransactionalID) }
	for _, group := range groupBy(slices.DeleteFunc(c.Log.Recent(), c.outdated), faultOfOne) {
		if !refusal.Alarming(group, now) {
			continue
		}
		if len(all) == maxListed {
			return append(all, problem.Problem{
				Kind: problem.WritesRefused, Cause: "further writes are refused",
				Fix: "see gregor explain topic, gregor explain txn, or the refused writes on the console's page of clients",
			})
		}
		all = append(all, c.problemOf(faultOfOne(&group[0]), group, now))
	}
	return all
}

// outdated reports whether the topic has been deleted or has got other settings, which may have been the fix.
func (c Config) outdated(s refusal.Summary) bool {
	if s.Settings == nil || s.Reason.OfTransaction() {
		return false
	}
	t := c.Catalog.ByName(s.Topic)
	return t == nil || t.Config() != s.Settings
}

// problemOf keeps the clients in Detail, which needs the right to describe the cluster. Cause is the same on all
// brokers, so that a list has it once.
func (c Config) problemOf(f fault, group []refusal.Summary, now time.Time) problem.Problem {
	refusals := make([]Refusal, len(group))
	for i, s := range group {
		refusals[i] = refusalOf(s, now)
	}
	total := sum(refusals)
	p := problem.Problem{
		Kind: problem.WritesRefused, Subject: problem.Broker(c.NodeID),
		Cause:  fmt.Sprintf("%s are refused because %s", f.writes("writes"), f.reason.Cause()),
		Detail: fmt.Sprintf("broker %d has refused %d; %s", c.NodeID, total.Count, details(refusals)),
	}
	p.Fix, p.Command = f.reason.Fix(f.topic, total.LargestBytes)
	if f.transactionalID != "" {
		p.Subject = problem.Subject{Type: problem.TransactionalIDType, Name: f.transactionalID}
	} else if f.topic != "" {
		p.Subject = problem.Topic(f.topic)
	}
	return p
}
