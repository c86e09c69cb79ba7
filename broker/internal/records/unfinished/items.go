package unfinished

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
)

// LossItems is the decision.Source of the unread records that this broker has deleted as a leader.
func (w *Watcher) LossItems(ctx context.Context) (items []decision.Item, _ error) {
	findings, err := w.answerFindings(ctx, "")
	slices.SortFunc(findings, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	for _, f := range findings {
		if f.Deleted == 0 {
			continue
		}
		accept := decision.Choice{
			Name: "accept", Effect: "clear this report; no offset changes",
			Check: func(req api.Request) error {
				return cmp.Or(req.Check(api.Read, api.Group(f.Group)), req.Check(api.Read, api.Topic(f.Topic)))
			},
			Do: func(ctx context.Context, _ relay.Caller) error {
				_, err := w.answerForget(ctx, []finding{f})
				return err
			},
		}
		items = append(items, decision.Item{
			Topic: f.Topic, Group: f.Group,
			Stake: fmt.Sprintf("retention deleted %s that the group had not read", prose.Count(f.Deleted, "record")),
			Choices: []decision.Choice{
				decision.Advice("produce them again if they are needed, and raise the retention"), accept,
			},
		})
	}
	return items, err
}
