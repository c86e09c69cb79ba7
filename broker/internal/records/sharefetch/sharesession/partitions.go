package sharesession

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// MaxPartitions is how many partitions a session may have. It bounds the memory of a session at about 1 MB.
const MaxPartitions = 50_000

// Partition is a partition of a topic, which need not exist.
type Partition struct {
	TopicID [16]byte
	Index   int32
}

// Compare orders partitions by topic id and index.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(bytes.Compare(p.TopicID[:], q.TopicID[:]), cmp.Compare(p.Index, q.Index))
}

// In reports whether a sorted list has p.
func (p Partition) In(list []Partition) bool {
	_, found := slices.BinarySearchFunc(list, p, Partition.Compare)
	return found
}

// sorted sorts a list in place and removes its repetitions.
func sorted(list []Partition) []Partition {
	slices.SortFunc(list, Partition.Compare)
	return slices.Compact(list)
}

// update returns the partitions of a session after a request, and those that are new. All lists are sorted. Most
// requests change nothing, and then cost no more than their own size.
func update(current, add, forget []Partition) (next, added []Partition, err error) {
	forgotten := func(p Partition) bool { return p.In(forget) }
	added = slices.DeleteFunc(add, func(p Partition) bool { return p.In(current) || forgotten(p) })
	if len(added) == 0 && len(forget) == 0 {
		return current, nil, nil
	}
	next = slices.DeleteFunc(slices.Concat(current, added), forgotten)
	if len(next) > MaxPartitions {
		return nil, nil, kafkaerr.New(kerr.InvalidRequest,
			"The share session would have %d partitions, and the limit is %d; subscribe to fewer topics.",
			len(next), MaxPartitions)
	}
	return sorted(next), added, nil
}
