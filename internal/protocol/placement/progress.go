package placement

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// InProgress returns the moves that a controller has listed, sorted by topic and partition.
func InProgress(resp *kmsg.ListPartitionReassignmentsResponse) (moves []Move) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			moves = append(moves, Move{
				ID:   ID{Topic: t.Topic, Partition: p.Partition},
				From: except(p.Replicas, p.AddingReplicas), To: except(p.Replicas, p.RemovingReplicas),
			})
		}
	}
	slices.SortFunc(moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return moves
}

func except(ids, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(removed, id) })
}

// Sizes has the bytes of each replica, by broker. A broker that did not tell is missing.
type Sizes map[int32]map[ID]int64

// Usage returns the sizes of the replicas that a broker has described, and the space in its usable log directories.
func Usage(resp *kmsg.DescribeLogDirsResponse) (map[ID]int64, Disk) {
	sizes := map[ID]int64{}
	var open []Disk
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[ID{Topic: t.Topic, Partition: p.Partition}] = p.Size
				}
			}
		}
		if dir.ErrorCode == 0 && !dir.IsCordoned {
			open = append(open, Disk{Total: dir.TotalBytes, Free: dir.UsableBytes})
		}
	}
	return sizes, SumDisks(open)
}

// Largest returns the size of the largest replica of a partition on the brokers.
func (s Sizes) Largest(id ID, brokers []int32) (size int64) {
	for _, b := range brokers {
		size = max(size, s[b][id])
	}
	return size
}

// Progress estimates how many bytes the moves have copied, and how many they copy in all.
func (s Sizes) Progress(moves ...Move) (copied, total int64) {
	for _, m := range moves {
		size := s.Largest(m.ID, m.From)
		for _, id := range m.Added() {
			copied, total = copied+min(s[id][m.ID], size), total+size
		}
	}
	return copied, total
}
