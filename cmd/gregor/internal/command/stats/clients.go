package stats

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/protocol"
)

// ClientsCommand returns "gregor cluster clients".
func ClientsCommand(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "clients [TOPIC]",
		SuggestFor: []string{"applications", "top"},
		Short:      "Show who writes, reads or is throttled (gregor only)",
		Long: `Shows the busiest applications of the cluster, or of one topic, including those
that have left. An application is the clients of one user whose ids differ only in
numbers and UUIDs. Those of other users need DESCRIBE on the cluster.

The records read are estimated from the bytes and the offsets, so they include
those that compaction has removed.`,
		Example: `  gregor cluster clients
  gregor cluster clients orders --last 1h`,
		Args: usage.Args,
	}
	s := admin.NewSession(c, streams)
	c.ValidArgsFunction = connect.FirstArg(s.Connection.CompleteTopics, cobra.ShellCompDirectiveNoFileComp)
	last := usage.Duration(c.Flags(), "last", protocol.RecentTraffic, "look this far back, at most 1h")
	top := c.Flags().Int("top", 20, "show at most `N` applications")
	c.RunE = question.Run(s, func(ctx context.Context, args []string) error {
		if *last < time.Second || *last > protocol.OldestTraffic {
			return fmt.Errorf("--last is %v; give a time from 1s to 1h", *last)
		}
		if *top < 1 {
			return fmt.Errorf("--top is %d; give at least 1", *top)
		}
		q := protocol.TrafficQuery{LastMillis: last.Milliseconds(), Limit: *top}
		if len(args) > 0 {
			q.Topic = args[0]
		}
		var report protocol.TrafficReport
		answer, err := question.Ask(ctx, s, protocol.ClientTraffic, q, &report)
		if err != nil {
			return err
		}
		// A topic that has been deleted still has its traffic, so only an empty answer may be due to a wrong name.
		if q.Topic != "" && len(report.Applications) == 0 && report.Others.Bytes() == 0 {
			if _, err := connect.Topic(ctx, s.Admin, q.Topic); err != nil {
				return err
			}
		}
		question.WarnOfSilent(s, report.Silent)
		return s.Print(answer, func(p *terminal.Page) { printTraffic(p, report) })
	})
	return c
}

func printTraffic(p *terminal.Page, report protocol.TrafficReport) {
	if len(report.Applications) > 0 {
		p.Row("CLIENT-ID", "USER", "HOST", "SOFTWARE", "WRITTEN", "RECORDS-IN", "READ", "RECORDS-OUT", "THROTTLED", "IDLE", "TOPICS")
	}
	for _, a := range report.Applications {
		topics := make([]string, len(a.Topics))
		for i, t := range a.Topics {
			topics[i] = t.Topic
		}
		var throttled string
		if a.ThrottledMillis > 0 {
			throttled = span(a.ThrottledMillis)
		}
		p.Row(cell(a.Label()), cell(strings.TrimPrefix(a.Principal, "User:")), some(a.Hosts, 1), some(a.Software, 1),
			inventory.Size(a.BytesIn), a.RecordsIn, inventory.Size(a.BytesOut), a.RecordsOut, throttled,
			terminal.Age(a.LastActive.UnixMilli()), some(topics, 3))
	}
	switch covered := span(report.CoveredMillis); {
	case len(report.Applications) > 0:
		p.Linef("")
		p.Linef("This covers the last %s.", covered)
	case len(report.Silent) > 0:
		p.Linef("The brokers that answered name no application for the last %s.", covered)
	default:
		p.Linef("The brokers name no application for the last %s.", covered)
	}
	for _, a := range report.Applications {
		for _, t := range a.Throttles {
			p.Linef("The quota %s made %q wait for %s, last %s ago.",
				t.Quota, cell(a.Label()), span(t.Millis), terminal.Age(t.Last.UnixMilli()))
		}
	}
	if report.Omitted > 0 {
		p.Linef("It leaves out %s; raise --top to see more.", terminal.Count(report.Omitted, "smaller application"))
	}
	if others := report.Others; others.Bytes() > 0 {
		p.Linef("Applications that are not listed wrote %s and read %s.",
			inventory.Size(others.BytesIn), inventory.Size(others.BytesOut))
	}
	for _, note := range report.Notes {
		p.Linef("%s", note)
	}
}

func span(millis int64) string {
	d := time.Duration(millis) * time.Millisecond
	if d < time.Second {
		return d.String()
	}
	return terminal.Seconds(d / time.Second).String()
}

// maxCell limits the characters of a name that a client has chosen, because one long name would widen every row.
const maxCell = 50

func cell(name string) string {
	if runes := []rune(name); len(runes) > maxCell {
		return string(runes[:maxCell]) + "..."
	}
	return name
}

// some returns the first names as one word, and marks that there are more.
func some(names []string, most int) string {
	var shown []string
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, strings.ReplaceAll(cell(name), " ", "/"))
	}
	if len(names) > most {
		shown = append(shown, "...")
	}
	return strings.Join(shown, ",")
}
