package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// errSuperseded makes a follower ask again, by which time it has heard of the next leader.
var errSuperseded = fmt.Errorf("the partition has a newer state: %w", kerr.FencedLeaderEpoch)

// MayDiscard decides for a follower whose leader, under leaderEpoch, lacks the committed records from offset on. It
// reports true if an unclean election has given them up. Otherwise the follower must keep them. If the leader has
// nothing from offset on, so that no record is lost by it, this broker takes over and the result is an error.
func (r *Repairer) MayDiscard(ctx context.Context, p *replica.Partition, leaderEpoch int32, offset int64) (bool, error) {
	if err := r.config.Tree.Sync(ctx); err != nil {
		return false, err
	}
	state, err := r.readState(ctx, p.ID())
	if err != nil {
		return false, err
	}
	if state.LeaderEpoch != leaderEpoch {
		return false, errSuperseded
	}
	if last, ok := p.Log.LatestEpoch(); !ok || last < state.UncleanEpoch {
		return true, nil
	}
	if end, err := r.leaderEnd(ctx, p, state.Leader, leaderEpoch); err != nil || end > offset {
		return false, err
	}
	if deleted, err := r.isDeleted(ctx, p.Topic.Name, p.Topic.ID); err != nil || deleted {
		return false, errors.Join(err, errSuperseded)
	}
	next, _ := election.Overrule(state, r.nodeID)
	if err := r.storeAndNotify(ctx, p.ID(), state.Version, next); err != nil {
		return false, err
	}
	r.logger.Warn("the leader lacks committed records, as after a restore from a backup; this broker has them and "+
		"takes over", "partition", p.ID().String(), "leader", state.Leader, "from", offset, "to", p.Log.HighWatermark())
	return false, errSuperseded
}

// leaderEnd asks as a replica, for which the latest offset is the log end and not the high watermark.
func (r *Repairer) leaderEnd(ctx context.Context, p *replica.Partition, leader, epoch int32) (int64, error) {
	const latest = -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = r.nodeID
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
		{Partition: p.Index, CurrentLeaderEpoch: epoch, Timestamp: latest},
	}}}
	resp, err := r.config.Peers.Request(ctx, leader, req)
	if err != nil {
		return 0, err
	}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		isOurs := func(r kmsg.ListOffsetsResponseTopicPartition) bool { return r.Partition == p.Index }
		if i := slices.IndexFunc(t.Partitions, isOurs); i >= 0 {
			return t.Partitions[i].Offset, kerr.ErrorForCode(t.Partitions[i].ErrorCode)
		}
	}
	return 0, fmt.Errorf("broker %d does not report the end of %s", leader, p.ID())
}

// OutdateCopies makes a restore of any existing copy of this broker's directories noticeable, and of a copy of the
// partition alone that ends in one of the leader epochs that it has discarded.
func (r *Repairer) OutdateCopies(ctx context.Context, id logdir.TopicPartition, discarded []int32) error {
	r.runs.noteDiscarded(id, discarded)
	return r.runs.begin(ctx)
}
