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
	sizes, _ := c.Usage(ctx, s, moves)
	return sizes
}

// Usage is Sizes, and also returns the disks of the brokers.
func (c *Cluster) Usage(ctx context.Context, s *admin.Session, moves []placement.Move) (Sizes, map[int32]placement.Disk) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var wanted kadm.TopicsSet
	for _, m := range moves {
		wanted.Add(m.Topic, m.Partition)
	}
	var mu sync.Mutex
	sizes, disks := Sizes{}, map[int32]placement.Disk{}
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
		var open []placement.Disk
		for _, dir := range dirs.Sorted() {
			if dir.Err == nil && !dir.IsCordoned {
				open = append(open, placement.Disk{Total: dir.TotalBytes, Free: dir.UsableBytes})
			}
		}
		mu.Lock()
		defer mu.Unlock()
		sizes[b.ID], disks[b.ID] = replicas, placement.SumDisks(open)
	})
	return sizes, disks
}

// Largest returns the size of the largest replica of a partition on the brokers.
func (s Sizes) Largest(id placement.ID, brokers []int32) (size int64) {
	for _, b := range brokers {
		size = max(size, s[b][id])
	}
	return size
}

// Progress estimates how many bytes the moves have copied, and how many they copy in all.
func (s Sizes) Progress(moves ...placement.Move) (copied, total int64) {
	for _, m := range moves {
		size := s.Largest(m.ID, m.From)
		for _, id := range m.Added() {
			copied, total = copied+min(s[id][m.ID], size), total+size
		}
	}
	return copied, total
}
