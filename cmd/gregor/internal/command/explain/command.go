package explain

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Command returns "gregor explain".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "explain",
		SuggestFor: []string{"why"},
		Short:      "Say why data is kept, a group lags or consumers wait (gregor only)",
	}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, topicCommand(s), groupCommand(s), txnCommand(s))
}

// subject is what a question is about.
type subject struct {
	Name      string `json:"name"`
	Partition *int32 `json:"partition,omitempty"`
}

// common is the part that all explanations have.
type common struct {
	Summary []string          `json:"summary"`
	Silent  []question.Silent `json:"silent_brokers"`
}

func (c *common) base() *common { return c }

// explanation is an answer that can show its details below the summary.
type explanation interface {
	base() *common
	details(*terminal.Page)
}

// show asks a question, decodes the answer into e and prints it.
func show(ctx context.Context, s *admin.Session, name string, about subject, e explanation) error {
	answer, err := question.Ask(ctx, s, name, about, e)
	if err != nil {
		return err
	}
	question.WarnOfSilent(s, e.base().Silent)
	return s.Print(answer, func(p *terminal.Page) {
		for _, sentence := range e.base().Summary {
			p.Advicef("%s", sentence)
		}
		e.details(p)
	})
}

// header starts a table after an empty line.
func header(p *terminal.Page, columns ...any) {
	p.Linef("")
	p.Row(columns...)
}

// millis is a duration that is in milliseconds in JSON.
type millis int64

func (m millis) String() string {
	d := time.Duration(m) * time.Millisecond
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

// clock returns a time as one word in the local zone, or nothing for the zero time.
func clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.RFC3339)
}

// ago returns the time since t, or nil for the zero time.
func ago(t time.Time) *terminal.Seconds {
	if t.IsZero() {
		return nil
	}
	return terminal.Age(t.UnixMilli())
}

// maxCell limits the characters of an id in a table, because one long id would widen every row.
const maxCell = 60

func short(id string) string {
	if runes := []rune(id); len(runes) > maxCell {
		return string(runes[:maxCell]) + "..."
	}
	return id
}
