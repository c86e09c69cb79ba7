package topology

import (
	"cmp"
	"slices"
	"unicode/utf16"
)

// repartitionCounts returns the partitions of the repartition topics, before copartitioning. It leaves out those that
// no source topic leads to.
//
// Kafka visits the subtopologies in rounds, and gives a topic the largest count among the inputs of its writer that are
// known by then. The result depends on the order, and must be the same here, or the topics that one broker created
// would be wrong for the other. This makes only the visits that decide something.
func (t *Topology) repartitionCounts(partitions func(topic string) int32) map[string]int32 {
	order := t.inKafkaOrder()
	counts, readers := t.fixedCounts(), map[string][]int{}
	largest := make([]int32, len(order)) // of the inputs that are known
	var visits []int                     // ascending; each is its round times len(order), plus the subtopology's index
	for i, s := range order {
		for _, name := range s.SourceTopics {
			largest[i] = max(largest[i], partitions(name))
		}
		for _, topic := range s.RepartitionSourceTopics {
			largest[i] = max(largest[i], counts[topic.Name])
			readers[topic.Name] = append(readers[topic.Name], i)
		}
		if largest[i] > 0 {
			visits = append(visits, i)
		}
	}
	for next := 0; next < len(visits); next++ {
		writer := visits[next] % len(order)
		for _, sink := range order[writer].RepartitionSinkTopics {
			if counts[sink] > 0 {
				continue
			}
			counts[sink] = largest[writer]
			for _, reader := range readers[sink] {
				if largest[reader] == 0 {
					visit := visits[next] + (reader-writer+len(order))%len(order)
					at, _ := slices.BinarySearch(visits, visit)
					visits = slices.Insert(visits, at, visit)
				}
				largest[reader] = max(largest[reader], counts[sink])
			}
		}
	}
	return counts
}

// fixedCounts returns the partitions of the repartition topics for which the application has chosen a number.
func (t *Topology) fixedCounts() map[string]int32 {
	counts := map[string]int32{}
	for _, s := range t.Subtopologies {
		for _, topic := range s.RepartitionSourceTopics {
			if topic.Partitions > 0 {
				counts[topic.Name] = topic.Partitions
			}
		}
	}
	return counts
}

func (t *Topology) inKafkaOrder() []Subtopology {
	return hashMapOrder(t.Subtopologies, func(s Subtopology) string { return s.ID })
}

// hashMapOrder returns items in the order in which a Java HashMap with these keys would list them.
func hashMapOrder[T any](items []T, key func(T) string) []T {
	size := 16
	for len(items) > size/4*3 {
		size *= 2
	}
	type entry struct{ bucket, index int }
	entries := make([]entry, len(items))
	for i, item := range items {
		var hash uint32
		for _, c := range utf16.Encode([]rune(key(item))) {
			hash = 31*hash + uint32(c)
		}
		entries[i] = entry{int((hash ^ hash>>16) % uint32(size)), i}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(a.bucket-b.bucket, a.index-b.index) })
	return convert(entries, func(e entry) T { return items[e.index] })
}
