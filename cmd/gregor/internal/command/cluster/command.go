package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// Command returns "gregor cluster".
func Command(streams terminal.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:        "cluster",
		SuggestFor: []string{"broker", "brokers", "reassign"},
		Short:      "Show, balance, drain, scrub and measure brokers; abort transactions",
	}
	s := admin.NewSession(c, streams)
	return usage.Parent(c, statusCommand(s), balanceCommand(s), drainCommand(s), removeCommand(s),
		waitCommand(s), cancelCommand(s), electCommand(s), maintenanceCommand(s), pauseCommand(s), resumeCommand(s))
}

// selectTopics checks that the named topics exist, and returns a test for them. No names select all topics.
func selectTopics(
	ctx context.Context, s *admin.Session, c *topology.Cluster, names []string,
) (func(topic string) bool, error) {
	existing, named := c.Topics(), map[string]bool{}
	for _, name := range names {
		if named[name] = true; slices.Contains(existing, name) {
			continue
		}
		if _, err := connect.Topic(ctx, s.Admin, name); err != nil {
			return nil, err
		}
	}
	return func(topic string) bool { return len(names) == 0 || named[topic] }, nil
}

// shownRows is how many partitions a table lists. JSON has all of them.
const shownRows = 20

// showRows prints a row for each of the first items, and says how many it has left out.
func showRows[T any](p *terminal.Page, items []T, row func(T)) {
	for _, item := range items[:min(len(items), shownRows)] {
		row(item)
	}
	if len(items) > shownRows {
		p.Linef("and %d more; --format json lists all", len(items)-shownRows)
	}
}

// list names a few items in a sentence.
func list[T any](items []T) string {
	const shown = 5
	var names []string
	for _, item := range items[:min(len(items), shown)] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-shown)
	}
	return strings.Join(names, ", ")
}
