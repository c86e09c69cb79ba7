package brokerview

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// Severity is how urgent a warning is.
type Severity string

// The severities.
const (
	Critical  Severity = "critical" // clients fail now, or are about to
	Attention Severity = "attention"
	Note      Severity = "note" // nothing needs to be done
)

// Warning is a problem in the form of the console. Its texts are complete sentences.
type Warning struct {
	// Kind is a fixed name for programs, such as offline_partitions.
	Kind     string   `json:"kind"`
	Severity Severity `json:"severity"`
	Problem  string   `json:"problem"`
	Reason   string   `json:"reason"`
	Fix      string   `json:"fix"`
	// Command carries out the last step that Fix names, if a command can.
	Command advice.Line `json:"command,omitempty"`
	// Advice keeps the commands within the texts, for the page.
	Advice advice.Texts `json:"-"`

	// At most one of these says where to look.
	Broker *int32  `json:"broker,omitempty"`
	Topic  string  `json:"topic,omitempty"`
	Group  *string `json:"group,omitempty"`

	// OfApplication sets the warning apart from those of the cluster.
	OfApplication bool `json:"-"`
}

// consequences are the reasons of the problems without details.
var consequences = map[problem.Impact]string{
	problem.ClientsFail: "some clients fail until this is fixed",
	problem.AtRisk:      "this can lead to an outage or to a loss of records",
	problem.WorkStalled: "work waits until this is fixed",
	problem.Note:        "nothing needs to be done if this is meant",
}

func warningOf(p problem.Problem) Warning {
	w := Warning{
		Kind: p.Kind.Name, Severity: Attention, Command: p.Command, OfApplication: p.OfApplication(),
	}
	say := func(clause, end string) string {
		text := slices.Clone(p.Advice.For(clause))
		text[0] = capitalized(text[0])
		last := &text[len(text)-1]
		*last = strings.TrimSuffix(*last, ".") + end
		return w.Advice.Add(text)
	}
	w.Problem = say(p.Cause, ".")
	w.Reason = say(cmp.Or(p.Detail, consequences[p.Kind.Impact]), ".")
	if p.CommandFollows() {
		w.Fix = say(p.Fix, ":")
	} else {
		w.Fix = say(cmp.Or(p.Fix, "see docs/"+cmp.Or(p.Kind.Page, "operations/troubleshooting.md")), ".")
	}
	if p.Critical() {
		w.Severity = Critical
	} else if p.Kind.Impact == problem.Note {
		w.Severity = Note
	}
	switch p.Subject.Type {
	case problem.BrokerType:
		if id, err := strconv.ParseInt(p.Subject.Name, 10, 32); err == nil {
			w.Broker = new(int32(id))
		}
	case problem.TopicType:
		w.Topic = p.Subject.Name
	case problem.GroupType:
		w.Group = &p.Subject.Name
	}
	return w
}

// capitalized capitalizes the first word, unless it may be a name that has to be typed as it is.
func capitalized(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if word != "" && word != "gregor" && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz,") == "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}
