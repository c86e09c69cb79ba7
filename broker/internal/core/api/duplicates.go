package api

// Duplicates returns the names that occur more than once in items.
func Duplicates[T any, K comparable](items []T, name func(*T) K) map[K]bool {
	count := make(map[K]int, len(items))
	for i := range items {
		count[name(&items[i])]++
	}
	twice := make(map[K]bool)
	for n, c := range count {
		if c > 1 {
			twice[n] = true
		}
	}
	return twice
}

// Distinct returns items without repetitions, which would let a small request ask for a response of any size.
func Distinct[T comparable](items []T) []T {
	seen := make(map[T]bool, len(items))
	var first []T
	for _, item := range items {
		if !seen[item] {
			seen[item] = true
			first = append(first, item)
		}
	}
	return first
}

// SeenPartitions does for the partitions of a request what Distinct does for a list.
type SeenPartitions map[topicPartition]bool

// Unseen returns the partitions that the request has not named before, and marks them as seen.
func (n SeenPartitions) Unseen(topic string, partitions []int32) []int32 {
	first := make([]int32, 0, len(partitions))
	for _, p := range partitions {
		if at := (topicPartition{topic, p}); !n[at] {
			n[at] = true
			first = append(first, p)
		}
	}
	return first
}

type topicPartition struct {
	topic     string
	partition int32
}
