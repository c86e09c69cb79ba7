package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
)

// OffsetForLeaderEpoch (key 23), versions 0 to 4: where an epoch ended, so that a reader can find out what of its records is not in the log any more.
// An epoch between two known ones answers with the older of them (KIP-279), one that is newer than all with -1 and -1. v2 fences by the epoch
// that the client believes in.

func (b *Broker) handleOffsetForLeaderEpoch(_ context.Context, _ api.Request, r *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewOffsetForLeaderEpochResponseTopic()
		out.Topic = in.Topic
		t := b.catalog.ByName(in.Topic)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			one := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			one.Partition = p.Partition
			leader, err := replica.Leader(t, p.Partition, p.CurrentLeaderEpoch)
			one.ErrorCode = kafkaerr.Code(err)
			if err == nil {
				one.LeaderEpoch, one.EndOffset = endOfEpoch(leader, p.LeaderEpoch)
			}
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// endOfEpoch is the newest epoch that is not above the asked one, and where it ended: -1 and -1 for none.
func endOfEpoch(p *replica.Partition, epoch int32) (floor int32, end int64) {
	switch {
	case epoch < 0:
		return -1, -1
	case epoch == p.LeaderEpoch():
		// Also when nothing was written under it yet.
		return epoch, p.Log.EndOffset()
	}
	logEnd := p.Log.EndOffset()
	if floor, end, ok := p.Log.EpochEnd(epoch); ok {
		return floor, end
	}
	if epoch > p.LeaderEpoch() {
		return -1, -1
	}
	// Nothing was written under it nor since: it ended where the log does.
	if newest, ok := p.Log.LatestEpoch(); ok {
		epoch = min(epoch, newest)
	}
	return epoch, logEnd
}
