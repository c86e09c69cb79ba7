package logoffsets

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// OffsetForLeaderEpoch, versions 0 to 4, returns where an epoch ended, so that a client can detect truncation. An epoch
// between two known ones resolves to the older (KIP-279), and one newer than all to epoch and offset -1. From version 2
// on, the client's current leader epoch is checked. Only the leader answers, and the same to followers and consumers.

func (h *Handler) handleOffsetForLeaderEpoch(
	_ context.Context, req api.Request, r *kmsg.OffsetForLeaderEpochRequest,
) kmsg.Response {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	replica.ConfirmSeeds(&r.UnknownTags, &resp.UnknownTags)
	fromBroker := req.May(api.ClusterAction, api.Cluster())
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewOffsetForLeaderEpochResponseTopic()
		out.Topic = in.Topic
		var denied error
		if !fromBroker {
			denied = req.Check(api.Describe, api.Topic(in.Topic))
		}
		t := h.catalog.ByName(in.Topic)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			one := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			one.Partition = p.Partition
			leader, err := findLeader(t, p.Partition, p.CurrentLeaderEpoch)
			if one.ErrorCode = kafkaerr.Code(cmp.Or(denied, err)); one.ErrorCode == 0 {
				one.LeaderEpoch, one.EndOffset = endOfEpoch(leader, p.LeaderEpoch)
				if fromBroker {
					leader.ServePurgeQuery(r.ReplicaID, &p.UnknownTags, &one.UnknownTags)
				}
				if fromBroker && len(r.Topics) == 1 && len(in.Partitions) == 1 { // a seed can be large
					err := leader.ServeSeed(r.ReplicaID, p.CurrentLeaderEpoch, &p.UnknownTags, &one.UnknownTags)
					one.ErrorCode = kafkaerr.Code(err)
				}
			}
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// endOfEpoch returns the newest epoch at or below the given one and its end offset, or -1 and -1 if there is none.
func endOfEpoch(p *replica.Partition, epoch int32) (floor int32, end int64) {
	switch {
	case epoch < 0:
		return -1, -1
	case epoch == p.LeaderEpoch():
		// The current epoch counts even if it has no records yet.
		return epoch, p.Log.EndOffset()
	}
	logEnd := p.Log.EndOffset()
	if floor, end, ok := p.Log.EpochEnd(epoch); ok {
		return floor, end
	}
	if epoch > p.LeaderEpoch() {
		return -1, -1
	}
	// No record has this epoch or a later one, so it ends where the log does.
	if newest, ok := p.Log.LatestEpoch(); ok {
		epoch = min(epoch, newest)
	}
	return epoch, logEnd
}
