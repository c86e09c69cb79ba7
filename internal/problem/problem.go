package problem

import (
	"strconv"

	"gregor/internal/problem/advice"
)

// Impact says what a problem means for the users of a cluster. Each but Note has one alert.
type Impact string

// The impacts.
const (
	ClientsFail Impact = "clients_fail" // requests are refused, or records cannot be read; only this one pages
	AtRisk      Impact = "at_risk"      // everything works, but time or one more fault will end that
	WorkStalled Impact = "work_stalled" // work in the background does not advance
	Note        Impact = "note"         // a choice that may be meant; it fails no check and has no alert
)

// Kind is a class of problems.
type Kind struct {
	// Name is fixed, for programs.
	Name   string `json:"kind"`
	Impact Impact `json:"impact,omitempty"`
	// Page is the page of the manual that explains the subject, relative to docs.
	Page string `json:"page,omitempty"`
	// DataMissing says that records or settings are missing.
	DataMissing bool `json:"data_missing,omitempty"`
	// Strict makes gregor health --strict fail.
	Strict bool `json:"strict,omitempty"`
}

// Subject is what a problem is about. The zero value is the cluster.
type Subject struct {
	Type string `json:"type"`
	Name string `json:"name"`
}

// The types of subjects.
const (
	BrokerType = "broker"
	TopicType  = "topic"
	GroupType  = "group"
	// Only users who may describe the transactional id see the texts of such a problem.
	TransactionalIDType = "transactional_id"
)

// Broker returns the subject for a broker.
func Broker(id int32) Subject { return Subject{BrokerType, strconv.Itoa(int(id))} }

// Topic returns the subject for a topic. Only users who may describe the topic see the texts of such a problem.
func Topic(name string) Subject { return Subject{TopicType, name} }

// Group returns the subject for a group. Only users who may describe the group see the texts of such a problem.
func Group(name string) Subject { return Subject{GroupType, name} }

// Problem is something that an operator has to put right. Its texts are written like errors: in one line, without a
// capital or a full stop.
type Problem struct {
	Kind    Kind
	Subject Subject
	// Cause says what is wrong, and names the subject.
	Cause string
	// Detail adds what the routes without a login must not show, such as names of topics. It may be empty.
	Detail string
	// Fix is empty only if Cause quotes an error that has its own advice.
	Fix string
	// Command carries out the last step of Fix, if a command can.
	Command advice.Line
	// Advice keeps the commands that stand within Cause, Detail or Fix.
	Advice advice.Texts
	// Fails makes gregor health fail and, if a broker's own check sets it, the readiness route. That takes the broker
	// out of service, so it is only for faults that make the whole broker useless. Otherwise only verdict.go sets it.
	Fails bool
	// Imminent says that a risk will soon make clients fail.
	Imminent bool
}

// Label returns the word with which a problem that fails no check is printed.
func (p Problem) Label() string {
	if p.Kind.Impact == Note {
		return "note"
	}
	return "warning"
}

// WithFix returns p with a fix that has commands in it. The arguments are those of advice.Textf.
func (p Problem) WithFix(format string, args ...any) Problem {
	p.Fix = p.Advice.Addf(format, args...)
	return p
}

// CommandFollows reports whether p has a command that its fix does not already contain.
func (p Problem) CommandFollows() bool {
	return p.Command != "" && !p.Advice.For(p.Fix).Offers(p.Command)
}

// Text returns the problem as "cause: detail; fix: command".
func (p Problem) Text() advice.Text {
	text := p.Advice.For(p.Cause)
	if p.Detail != "" {
		text = advice.Textf("%s: %s", text, p.Advice.For(p.Detail))
	}
	if p.Fix != "" {
		text = advice.Textf("%s; %s", text, p.Advice.For(p.Fix))
	}
	if p.CommandFollows() {
		text = advice.Textf("%s: %s", text, p.Command)
	}
	return text
}

// String returns Text without connection flags.
func (p Problem) String() string { return p.Text().String() }

// Redacted returns p without its subject and texts, for a user who lacks the right to see them.
func (p Problem) Redacted(advice string) Problem {
	return Problem{Kind: p.Kind, Fails: p.Fails, Cause: "the broker reports " + p.Kind.Name, Fix: advice}
}

// Public returns what a route without a login may show of p.
func (p Problem) Public() Problem {
	if p.Subject.Type != "" && p.Subject.Type != BrokerType {
		return p.Redacted("gregor health has the details")
	}
	p.Detail = ""
	return p
}
