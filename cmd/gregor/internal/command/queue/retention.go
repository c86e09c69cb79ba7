package queue

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	changes "gregor/internal/admin"
	"gregor/internal/protocol"
)

// replayGroup is the group whose offsets tell the broker which dead letters of the queue have been replayed.
func (q *queue) replayGroup() string { return protocol.ReplayGroup(q.topic, q.group) }

// releaseReplayed lets the dead letters expire that a complete replay has dealt with. A failure only keeps them longer.
func (r *replay) releaseReplayed(ctx context.Context) {
	ctx, cancel := r.RenewTimeout(ctx)
	defer cancel()
	settings, err := r.describe(ctx, r.letters.Topic)
	groups := changes.ListItems(settings[changes.RetentionGroupsKey].Value)
	if err == nil && !slices.Contains(groups, r.replayGroup()) {
		return
	}
	var offsets kadm.Offsets
	for _, p := range r.bounds {
		offsets.AddOffset(p.Topic, p.Partition, p.End, -1)
	}
	if err := r.Admin.CommitAllOffsets(ctx, r.replayGroup(), offsets); err != nil {
		r.Warnf("the replayed dead letters may not expire until a replay can commit the offsets of group %q: %v",
			r.replayGroup(), r.Connection.Explain(err))
	}
}
