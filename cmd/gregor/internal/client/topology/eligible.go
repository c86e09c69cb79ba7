package topology

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/protocol/placement"
)

// ReadEligible adds the eligible leader replicas to the partitions that can have some. It leaves them out if the broker
// does not tell, as Apache Kafka on ZooKeeper does not.
func (c *Cluster) ReadEligible(ctx context.Context, s *admin.Session) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	short := map[placement.ID]*Partition{}
	for i := range c.Partitions {
		if p := &c.Partitions[i]; len(p.ISR) < len(p.Replicas) {
			short[p.ID] = p
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
				req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: p.Topic})
			}
		}
	}
	up := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.State == Up })
	if len(short) == 0 || up < 0 {
		return
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	for {
		resp, err := req.RequestWith(ctx, s.Client.Broker(int(c.Brokers[up].ID)))
		if err != nil {
			return
		}
		for _, t := range resp.Topics {
			for _, described := range t.Partitions {
				if p := short[placement.ID{Topic: *t.Topic, Partition: described.Partition}]; p != nil {
					p.ELR, p.LastKnownELR = described.EligibleLeaderReplicas, described.LastKnownELR
				}
			}
		}
		next := resp.NextCursor
		if next == nil {
			return
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
	}
}
