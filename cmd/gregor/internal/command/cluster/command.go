package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/placement"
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

// shown returns the items that get a row, and counts the others by topic. If not all fit, the topics take turns, and
// the internal ones come last, so that no topic hides another.
func shown[T any](items []T, id func(T) placement.ID) (rows []T, left map[string]int) {
	turns, taken := make([]int, len(items)), map[string]int{}
	order := make([]int, len(items))
	for i, item := range items {
		topic := id(item).Topic
		if taken[topic] == 0 && systemtopic.IsInternal(topic) {
			taken[topic] = len(items)
		}
		order[i], turns[i] = i, taken[topic]
		taken[topic]++
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(turns[a], turns[b]) })
	fitting := min(len(items), shownRows)
	var internal []T
	for _, i := range slices.Sorted(slices.Values(order[:fitting])) {
		if fitting < len(items) && systemtopic.IsInternal(id(items[i]).Topic) {
			internal = append(internal, items[i])
		} else {
			rows = append(rows, items[i])
		}
	}
	left = map[string]int{}
	for _, i := range order[fitting:] {
		left[id(items[i]).Topic]++
	}
	return append(rows, internal...), left
}

// showRows prints a row for each item that is shown, and says what it has left out.
func showRows[T any](p *terminal.Page, items []T, id func(T) placement.ID, row func(T)) {
	rows, left := shown(items, id)
	for _, item := range rows {
		row(item)
	}
	var own, internal []string
	for _, topic := range slices.Sorted(maps.Keys(left)) {
		if count := fmt.Sprintf("%d of %s", left[topic], topic); systemtopic.IsInternal(topic) {
			internal = append(internal, count)
		} else {
			own = append(own, count)
		}
	}
	if len(left) > 0 {
		p.Linef("and %d more (%s); --format json lists all", len(items)-len(rows), list(append(own, internal...)))
	}
}

// list names a few items in a sentence.
func list[T any](items []T) string {
	const named = 5
	var names []string
	for _, item := range items[:min(len(items), named)] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > named {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-named)
	}
	return strings.Join(names, ", ")
}
