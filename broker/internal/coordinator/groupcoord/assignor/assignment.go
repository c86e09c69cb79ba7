package assignor

import (
	"bytes"
	"iter"
	"slices"
)

// Partition identifies a partition of a topic.
type Partition struct {
	Topic [16]byte
	Index int32
}

// TopicPartitions is some partitions of one topic.
type TopicPartitions struct {
	Topic      [16]byte
	Partitions []int32
}

// Assignment is an immutable set of partitions. Topics and partitions are in ascending order, without duplicates, and
// no topic is empty. Nil is the empty set.
type Assignment []TopicPartitions

// NewAssignment returns the set of the listed partitions, which may be in any order and repeated. It copies them.
func NewAssignment(list []TopicPartitions) Assignment {
	list = slices.SortedFunc(slices.Values(list), func(a, b TopicPartitions) int { return compareIDs(a.Topic, b.Topic) })
	var set Assignment
	for len(list) > 0 {
		merged := TopicPartitions{Topic: list[0].Topic}
		for ; len(list) > 0 && list[0].Topic == merged.Topic; list = list[1:] {
			merged.Partitions = append(merged.Partitions, list[0].Partitions...)
		}
		slices.Sort(merged.Partitions)
		if merged.Partitions = slices.Compact(merged.Partitions); len(merged.Partitions) > 0 {
			set = append(set, merged)
		}
	}
	return set
}

func compareIDs(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) }

// Count returns the number of partitions.
func (a Assignment) Count() int {
	n := 0
	for _, t := range a {
		n += len(t.Partitions)
	}
	return n
}

// Of returns the partitions of one topic.
func (a Assignment) Of(topic [16]byte) []int32 {
	if i, found := a.search(topic); found {
		return a[i].Partitions
	}
	return nil
}

func (a Assignment) search(topic [16]byte) (int, bool) {
	return slices.BinarySearchFunc(a, topic, func(t TopicPartitions, id [16]byte) int {
		return compareIDs(t.Topic, id)
	})
}

// between returns the partitions of the topics from first to last, including both.
func (a Assignment) between(first, last [16]byte) Assignment {
	start, _ := a.search(first)
	end := start
	for end < len(a) && compareIDs(a[end].Topic, last) <= 0 {
		end++
	}
	return a[start:end]
}

// Has reports whether p is in the set.
func (a Assignment) Has(p Partition) bool {
	_, found := slices.BinarySearch(a.Of(p.Topic), p.Index)
	return found
}

// All returns the partitions in order.
func (a Assignment) All() iter.Seq[Partition] {
	return func(yield func(Partition) bool) {
		for _, t := range a {
			for _, index := range t.Partitions {
				if !yield(Partition{t.Topic, index}) {
					return
				}
			}
		}
	}
}

// Equal reports whether both sets have the same partitions.
func (a Assignment) Equal(b Assignment) bool {
	return slices.EqualFunc(a, b, func(x, y TopicPartitions) bool {
		return x.Topic == y.Topic && slices.Equal(x.Partitions, y.Partitions)
	})
}

// Filter returns the partitions for which keep is true. It calls keep once for each, in order, and returns a itself if
// it keeps them all.
func (a Assignment) Filter(keep func(Partition) bool) Assignment {
	var kept Assignment
	for p := range a.All() {
		if keep(p) {
			kept = kept.push(p)
		}
	}
	if kept.Count() == a.Count() {
		return a
	}
	return kept
}

// Intersect returns the partitions that are in both sets.
func (a Assignment) Intersect(b Assignment) Assignment { return a.Filter(b.Has) }

// Subtract returns the partitions of a that are not in b.
func (a Assignment) Subtract(b Assignment) Assignment {
	return a.Filter(func(p Partition) bool { return !b.Has(p) })
}

// Union returns the partitions that are in either set.
func (a Assignment) Union(b Assignment) Assignment {
	switch {
	case len(b) == 0:
		return a
	case len(a) == 0:
		return b
	}
	return NewAssignment(slices.Concat(a, b))
}

// push adds a partition that is greater than all others to a set that is still being built.
func (a Assignment) push(p Partition) Assignment {
	if len(a) == 0 || a[len(a)-1].Topic != p.Topic {
		a = append(a, TopicPartitions{Topic: p.Topic})
	}
	last := &a[len(a)-1]
	last.Partitions = append(last.Partitions, p.Index)
	return a
}
