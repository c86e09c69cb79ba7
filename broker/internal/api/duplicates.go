package api

// Duplicates finds the names that are there more than once.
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

// Distinct leaves out what is there again. Otherwise a small request could ask for an answer of any size.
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

// SeenPartitions are the partitions that a request has named so far, for the same reason.
type SeenPartitions map[topicPartition]bool

// Unseen returns those of partitions that the request had not named before.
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
