package topology

import (
	"cmp"
	"context"
	"slices"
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
	var moves []placement.Move
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			moves = append(moves, placement.Move{
				ID:   placement.ID{Topic: t.Topic, Partition: p.Partition},
				From: without(p.Replicas, p.AddingReplicas), To: without(p.Replicas, p.RemovingReplicas),
			})
		}
	}
	slices.SortFunc(moves, func(a, b placement.Move) int { return compareIDs(a.ID, b.ID) })
	return moves, nil
}

func without(ids, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(removed, id) })
}

// Sizes has the bytes of each replica, by broker. A broker that did not tell is missing.
type Sizes map[int32]map[placement.ID]int64

// Sizes asks the brokers that are up for the sizes of the moving partitions, or of all if moves is nil. It tolerates
// failures, because sizes need a permission on the cluster that many users lack.
func (c *Cluster) Sizes(ctx context.Context, s *admin.Session, moves []placement.Move) Sizes {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var wanted kadm.TopicsSet
	for _, m := range moves {
		wanted.Add(m.Topic, m.Partition)
	}
	var mu sync.Mutex
	sizes := Sizes{}
	c.askBrokers(func(b *Broker) {
		dirs, err := s.Admin.DescribeBrokerLogDirs(ctx, b.ID, wanted)
		if err != nil {
			return
		}
		replicas := map[placement.ID]int64{}
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if !p.IsFuture {
				replicas[placement.ID{Topic: p.Topic, Partition: p.Partition}] = p.Size
			}
		})
		mu.Lock()
		defer mu.Unlock()
		sizes[b.ID] = replicas
	})
	return sizes
}

// Progress estimates how many bytes the moves have copied, and how many they copy in all.
func (s Sizes) Progress(moves ...placement.Move) (copied, total int64) {
	for _, m := range moves {
		var size int64
		for _, id := range m.From {
			size = max(size, s[id][m.ID])
		}
		for _, id := range m.Added() {
			copied, total = copied+min(s[id][m.ID], size), total+size
		}
	}
	return copied, total
}
