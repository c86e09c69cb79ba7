package group

import (
	"context"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol"
)

// judgeForQueues says what the deletion of the groups, or of their offsets in some topics, does to queues.
func judgeForQueues(ctx context.Context, s *admin.Session, groups []*group, topics []string) (warnings []string, err error) {
	mayServeQueue := func(g *group) bool {
		return g.Type == shareType || strings.HasPrefix(g.Name, protocol.ReplayGroupPrefix)
	}
	if !slices.ContainsFunc(groups, mayServeQueue) {
		return nil, nil
	}
	var all protocol.Queues
	if _, err := question.Ask(ctx, s, protocol.ListQueues, struct{}{}, &all); err != nil && !question.IsUnknown(err) {
		return nil, err
	}
	affected := slices.DeleteFunc(all.Items, func(q protocol.Queue) bool {
		return topics != nil && !slices.Contains(topics, q.Topic) && !slices.Contains(topics, q.DeadLetterTopic)
	})
	for _, g := range groups {
		if err := changes.CheckGroupDeletion(affected, g.Name); err != nil {
			return nil, err
		}
		warnings = append(warnings, queues.GroupDeletionWarnings(ctx, s.Transport(), affected, g.Name)...)
	}
	return warnings, nil
}
