package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
)

// otherLeadersWait bounds the request of takeLeadersFromOthers.
const otherLeadersWait = time.Second

// takeLeadersFromOthers replaces the leaders in the response of a broker that turns clients away with the later ones
// that a working broker knows. A client that is told of no leader waits before it asks again, franz-go for five seconds.
func (h *Handlers) takeLeadersFromOthers(
	ctx context.Context, live *cluster.Snapshot, listener string, resp *kmsg.MetadataResponse,
) {
	ids := live.IDs()
	other := slices.IndexFunc(ids, func(id int32) bool { return id != live.Self && h.Fit(id) })
	req := kmsg.NewPtrMetadataRequest()
	described := map[string][]kmsg.MetadataResponseTopicPartition{}
	for _, t := range resp.Topics {
		if len(t.Partitions) > 0 { // the client may describe it
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: t.Topic})
			described[*t.Topic] = t.Partitions
		}
	}
	if other < 0 || len(req.Topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, otherLeadersWait)
	defer cancel()
	theirs, err := h.Peers.Request(ctx, ids[other], req)
	if err != nil {
		return
	}
	for _, t := range theirs.(*kmsg.MetadataResponse).Topics {
		if t.Topic == nil {
			continue
		}
		ours := described[*t.Topic]
		for _, p := range t.Partitions {
			if p.Partition < 0 || int(p.Partition) >= len(ours) || p.Leader == live.Self || !live.Reachable(p.Leader, listener) {
				continue
			}
			if own := &ours[p.Partition]; own.Partition == p.Partition && p.LeaderEpoch > own.LeaderEpoch {
				own.ErrorCode, own.Leader, own.LeaderEpoch = p.ErrorCode, p.Leader, p.LeaderEpoch
			}
		}
	}
}
