package refusalview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const (
	// maxListed is how many subjects and reasons get a sentence, or a problem, of their own.
	maxListed = 5
	// maxClients is how many clients each of these names.
	maxClients = 3
)

// fault is what refusals with one fix have in common. At most one of its names is set.
type fault struct {
	reason                        refusal.Reason
	request                       string // empty for writes
	topic, transactionalID, group string
	subject                       string // of the registry, in addition to its topic
}

func faultOf(r *Refusal) fault {
	switch {
	case r.Request != "":
		return fault{r.Reason, r.Request, r.Topic, r.TransactionalID, r.Group, r.Subject}
	case r.Reason.OfTransaction() && r.TransactionalID != "":
		return fault{reason: r.Reason, transactionalID: r.TransactionalID}
	}
	return fault{reason: r.Reason, topic: r.Topic}
}

func (f fault) noun() string { return cmp.Or(f.request, "write") }

// of adds the subject to some words, as in `writes to topic "orders"`.
func (f fault) of(words string) string {
	switch {
	case f.subject != "":
		return words + " for subject " + prose.Quote(f.subject)
	case f.group != "":
		return words + " for group " + prose.Quote(f.group)
	case f.transactionalID != "":
		return words + " of transactional id " + prose.Quote(f.transactionalID)
	case f.topic != "" && f.request != "":
		return words + " for topic " + prose.Quote(f.topic)
	case f.topic != "":
		return words + " to topic " + prose.Quote(f.topic)
	}
	return words
}

// Clause says what is refused and why, without the client.
func (r *Refusal) Clause() string { return faultOf(r).clause() }

func (f fault) clause() string {
	return fmt.Sprintf("%s are refused because %s", f.of(f.noun()+"s"), f.reason.Cause())
}

// Explain returns sentences about the refusals of all brokers, with their fixes. A broker that does not answer is left
// out in silence, because the rest of an explanation names it.
func Explain(ctx context.Context, c relay.Caller, scope Scope) ([]advice.Text, error) {
	all, _, err := Gather(ctx, c, scope)
	return Sentences(all), err
}

// Sentences puts the result of Gather into words.
func Sentences(all []Refusal) (sentences []advice.Text) {
	groups := groupBy(all, faultOf)
	for _, group := range groups[:min(len(groups), maxListed)] {
		total := sum(group)
		f := faultOf(&total)
		text := fmt.Sprintf("Refused %s because %s; %s. To fix it, %s",
			f.of(prose.Count(total.Count, f.noun())), total.Cause, details(group), total.Fix)
		if total.Command == "" {
			sentences = append(sentences, advice.Text{text + "."})
		} else {
			sentences = append(sentences, advice.Textf("%s: %s", text, total.Command))
		}
	}
	if rest := len(groups) - maxListed; rest > 0 {
		noun := "writes"
		if slices.ContainsFunc(all, func(r Refusal) bool { return r.Request != "" }) {
			noun = "requests"
		}
		sentences = append(sentences,
			advice.Textf("This leaves out %s of refused %s.", prose.Count(rest, "older kind"), noun))
	}
	return sentences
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
	if group[0].Asked != "" {
		text += " and asked for " + group[0].Asked
	}
	if group[0].Error != "" {
		// An error can repeat what the client has sent, which must not pass for the broker's words.
		text += " (" + strconv.Quote(strings.TrimSuffix(group[0].Error, ".")) + ")"
	}
	if len(clients) > 0 {
		text += ", from " + strings.Join(clients, ", ")
	}
	return text
}

// Problems is the health check.
func (c Config) Problems() (all []problem.Problem) {
	now := c.Now()
	type kindAndFault struct {
		kind  problem.Kind
		fault fault
	}
	keyOf := func(s *refusal.Summary) kindAndFault {
		return kindAndFault{kindOf(s), problemFault(s, now)}
	}
	// Each kind has its own limit, so that strangers cannot crowd out the warnings.
	listed := make(map[problem.Kind]int)
	groups := groupBy(slices.DeleteFunc(c.Log.Recent(), c.outdated), keyOf)
	groups = slices.DeleteFunc(groups, func(group []refusal.Summary) bool { return !refusal.Alarming(group, now) })
	// An alert needs the same problem for minutes, so which ones are listed must not depend on who was refused last.
	name := func(group []refusal.Summary) string { return fmt.Sprint(keyOf(&group[0]).fault) }
	slices.SortFunc(groups, func(a, b []refusal.Summary) int { return cmp.Compare(name(a), name(b)) })
	for _, group := range groups {
		kind := kindOf(&group[0])
		listed[kind]++
		if listed[kind] <= maxListed {
			all = append(all, c.problemOf(kind, group, now))
		} else if listed[kind] == maxListed+1 {
			all = append(all, further(kind))
		}
	}
	return all
}

// problemFault returns the fault under which health lists a refusal. A group is its subject only if the refusal stops
// the group's work, because the metrics and the alerts count such a problem against the group.
func problemFault(s *refusal.Summary, now time.Time) fault {
	f := faultOf(new(refusalOf(*s, now)))
	if s.Stake != refusal.Work {
		f.group = ""
	}
	return f
}

func kindOf(s *refusal.Summary) problem.Kind {
	switch {
	case s.Request == "":
		return problem.WritesRefused
	case s.Stake == refusal.Probe:
		return problem.ProbesRefused
	}
	return problem.ClientsRefused
}

// further stands for the problems of a kind that are not listed.
func further(kind problem.Kind) problem.Problem {
	if kind == problem.WritesRefused {
		return problem.Problem{
			Kind: kind, Cause: "further writes are refused",
			Fix: "see gregor explain topic, gregor explain txn, or the refused writes on the console's page of clients",
		}
	}
	return problem.Problem{
		Kind: kind, Cause: "further requests are refused",
		Fix: "see the log, or the refusals on the console's page of clients",
	}
}

// outdated reports whether the topic has been created or deleted, or has got other settings, which may
// have been the fix.
func (c Config) outdated(s refusal.Summary) bool {
	if s.Settings == nil || s.Reason.OfTransaction() {
		return c.hasTopicNow(s)
	}
	t := c.Catalog.ByName(s.Topic)
	return t == nil || t.Config() != s.Settings
}

// problemOf keeps the clients in Detail, which needs the right to describe the cluster. Cause is the same on all
// brokers, so that a list has it once.
func (c Config) problemOf(kind problem.Kind, group []refusal.Summary, now time.Time) problem.Problem {
	refusals := make([]Refusal, len(group))
	for i, s := range group {
		refusals[i] = refusalOf(s, now)
	}
	total := sum(refusals)
	f := problemFault(&group[0], now)
	if total.Group != f.group && total.Asked == "" {
		refusals[0].Asked = "group " + prose.Quote(total.Group) // the cause does not name it
	}
	p := problem.Problem{
		Kind: kind, Subject: problem.Broker(c.NodeID),
		Cause:  f.clause(),
		Detail: fmt.Sprintf("broker %d has refused %d; %s", c.NodeID, total.Count, details(refusals)),
	}
	p.Fix, p.Command = f.reason.Fix(f.topic, f.subject, total.LargestBytes)
	if f.group != "" {
		p.Subject = problem.Group(f.group)
	} else if f.transactionalID != "" {
		p.Subject = problem.Subject{Type: problem.TransactionalIDType, Name: f.transactionalID}
	} else if f.topic != "" {
		p.Subject = problem.Topic(f.topic)
	}
	return p
}
