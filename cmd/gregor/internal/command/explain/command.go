package explain

import (
	"encoding/json"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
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

// show prints the summary of an explanation, and its details below. For --format json, it prints the broker's answer.
func show(
	s *admin.Session, answer json.RawMessage, summary []string, commands advice.Texts,
	silent []protocol.Unreachable, details func(*terminal.Page),
) error {
	question.WarnOfSilent(s, silent)
	return s.Print(answer, func(p *terminal.Page) {
		for _, sentence := range summary {
			p.Advicef("%s", commands.For(sentence))
		}
		details(p)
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

// ago returns the time since t, or nil if t is not known.
func ago(t *time.Time) *terminal.Seconds {
	if t == nil || t.IsZero() {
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
