package unfinished

import (
	"context"
	"slices"

	"gregor/broker/internal/core/relay"
)

// askGone takes groups, and returns those that the broker coordinates and that do not exist.
const askGone = relay.Question[[]string, []string]("backlog.gone")

func (w *Watcher) answerGone(_ context.Context, groups []string) (gone []string, _ error) {
	for _, id := range groups {
		if mine, exists := w.coordinates(id); mine && !exists {
			gone = append(gone, id)
		}
	}
	return gone, nil
}

// forgetGoneGroups drops this broker's counts of lost records for groups that have expired or were deleted. A group
// that a topic waits for keeps them, because it can lose records before it exists.
func (w *Watcher) forgetGoneGroups(ctx context.Context) {
	groups := w.Losses.Groups()
	if len(groups) == 0 {
		return
	}
	replies, _, _ := relay.AskAll(ctx, w.Relay.Self(), askGone, groups) // without an answer, the counts stay
	gone := map[string]bool{}
	for _, r := range replies {
		for _, id := range r.Value {
			gone[id] = true
		}
	}
	w.Losses.Forget(func(group, topic string) bool {
		t := w.Catalog.ByName(topic)
		return gone[group] && (t == nil || !slices.Contains(t.Config().RetentionGroups, group))
	})
}
