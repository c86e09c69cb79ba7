package groupcoord

import (
	"fmt"
	"log/slog"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

// maxListed limits the members or partitions that one log line names.
const maxListed = 10

// removalRequest is implemented by the waiters of DeleteGroups and OffsetDelete.
type removalRequest interface {
	sender() slog.Attr
}

// logChanges writes one line for each rebalance and removal that an event reports.
func (c *Coordinator) logChanges(id string, e *group.Effects) {
	for _, r := range e.Rebalances {
		c.resets.forget(id)
		c.config.Logger.Info("group rebalanced", "group", id, "generation", r.Generation, "reason", r.Reason,
			"members", len(r.Members), "ids", abbreviate(r.Members, shortID))
	}
	for _, r := range e.Removals {
		attrs := []any{"group", id, "offsets", len(r.Partitions), "partitions", abbreviate(r.Partitions, partitionName)}
		if r.Request != nil {
			attrs = append(attrs, r.Request.(removalRequest).sender())
		}
		c.config.Logger.Info(removalMessage(r), attrs...)
	}
}

func removalMessage(r group.Removal) string {
	switch {
	case r.Group && r.Expired:
		return "group expired"
	case r.Group:
		return "group deleted"
	case r.Expired:
		return "group offsets expired"
	case r.Request == nil:
		return "group offsets deleted with their topic"
	}
	return "group offsets deleted"
}

// shortID bounds a member id, which begins with a text of the client's choice.
func shortID(id string) string { return fmt.Sprintf("%.255s", id) }

func partitionName(p group.Partition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Number) }

// abbreviate lists the first items and counts the rest.
func abbreviate[T any](items []T, format func(T) string) string {
	var names []string
	for _, item := range items[:min(len(items), maxListed)] {
		names = append(names, format(item))
	}
	if rest := len(items) - maxListed; rest > 0 {
		names = append(names, fmt.Sprintf("and %d more", rest))
	}
	return strings.Join(names, ", ")
}
