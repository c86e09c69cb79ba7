package problem

import (
	"encoding/json"
	"strings"

	"gregor/internal/problem/advice"
)

// Scope is the parameter of the questions that a broker answers with a List.
type Scope struct {
	// Local leaves the other brokers out of a check of the replicas.
	Local bool `json:"local"`
	// All adds what a broker has measured and derived to the results of its checks. Releases 0.7 and 0.8 also need it to
	// tell all problems of the cluster.
	All bool `json:"all"`
}

// encoded is the JSON form of a Problem. It has the whole kind, so that the reader need not know it.
type encoded struct {
	Kind
	Fails    bool         `json:"fails"`
	Text     string       `json:"text"`
	Subject  Subject      `json:"subject,omitzero"`
	Cause    string       `json:"cause,omitempty"`
	Detail   string       `json:"detail,omitempty"`
	Fix      string       `json:"fix,omitempty"`
	Command  advice.Line  `json:"command,omitempty"`
	Advice   advice.Texts `json:"advice,omitempty"`
	Imminent bool         `json:"imminent,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (p Problem) MarshalJSON() ([]byte, error) {
	// A text that was replaced or removed, such as one that the reader must not see, stays behind.
	var current advice.Texts
	current.AddAll([]advice.Text{p.Advice.For(p.Cause), p.Advice.For(p.Detail), p.Advice.For(p.Fix)})
	return json.Marshal(encoded{
		Kind: p.Kind, Fails: p.Fails, Text: p.String(), Subject: p.Subject, Command: p.Command, Imminent: p.Imminent,
		Cause: p.Cause, Detail: p.Detail, Fix: p.Fix, Advice: current,
	})
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Problem) UnmarshalJSON(data []byte) error {
	var e encoded
	if err := json.Unmarshal(data, &e); err != nil {
		return err
	}
	*p = Problem{e.Kind, e.Subject, e.Cause, e.Detail, e.Fix, e.Command, e.Advice, e.Fails, e.Imminent}
	if p.Advice == nil && p.Command != "" { // releases 0.7 and 0.8 do not say where a fix repeats the command
		if before, after, repeats := strings.Cut(p.Fix, string(p.Command)); repeats {
			*p = p.WithFix("%s%s%s", before, p.Command, after)
		}
	}
	return nil
}
