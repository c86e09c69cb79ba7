package topology

import (
	"cmp"
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/placement"
)

// Reassignments asks the controller for the moves that are in progress, and returns them sorted by name.
func Reassignments(ctx context.Context, s *admin.Session) ([]placement.Move, error) {
	// kadm cannot ask for all partitions without naming each.
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, s.Client)
	if err != nil {
		return nil, admin.Unsupported(err, "listing reassignments", "2.4")
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, admin.BrokerError(err, *cmp.Or(resp.ErrorMessage, new("")))
	}
	return placement.InProgress(resp), nil
}

// Sizes asks the brokers that are up for the sizes of the moving partitions, or of all if moves is nil. It tolerates
// failures, because sizes need a permission on the cluster that many users lack.
func (c *Cluster) Sizes(ctx context.Context, s *admin.Session, moves []placement.Move) placement.Sizes {
	sizes, _ := c.Usage(ctx, s, moves)
	return sizes
}

// Usage is Sizes, and also returns the disks of the brokers.
func (c *Cluster) Usage(
	ctx context.Context, s *admin.Session, moves []placement.Move,
) (placement.Sizes, map[int32]placement.Disk) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var wanted kadm.TopicsSet
	for _, m := range moves {
		wanted.Add(m.Topic, m.Partition)
	}
	var topics []kmsg.DescribeLogDirsRequestTopic
	for _, t := range wanted.Sorted() {
		topics = append(topics, kmsg.DescribeLogDirsRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	var mu sync.Mutex
	sizes, disks := placement.Sizes{}, map[int32]placement.Disk{}
	c.askBrokers(func(b *Broker) {
		req := &kmsg.DescribeLogDirsRequest{Topics: topics}
		resp, err := req.RequestWith(ctx, s.Client.Broker(int(b.ID)))
		if err != nil || resp.ErrorCode != 0 {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		sizes[b.ID], disks[b.ID] = placement.Usage(resp)
	})
	return sizes, disks
}
