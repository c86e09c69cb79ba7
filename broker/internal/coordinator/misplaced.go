package coordinator

import (
	"fmt"
	"slices"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
)

// Apache Kafka and older releases let an internal topic grow. Nothing records its first size, but the state that was
// written before is then in partitions to which its keys do not hash, where no request finds it.

// Misplaced counts the loaded keys that belong to another of count partitions, and still exist.
func (s *Shard[M, I, E]) Misplaced(count int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspects = slices.DeleteFunc(s.suspects, func(key string) bool {
		return s.slots.Get(key) == nil || PartitionForKey(key, count) == int(s.Partition.Index)
	})
	if len(s.suspects) == 0 {
		s.suspects = nil
	}
	return len(s.suspects)
}

// GrowthCheck returns the health check for state that was cut off when the topic got more partitions.
func GrowthCheck[S interface {
	Loadable
	Misplaced(count int) int
}](r *Runtime[S], fix string) func() []problem.Problem {
	return func() []problem.Problem {
		count := r.PartitionCount()
		if count == 0 {
			return nil
		}
		keys := 0
		for _, s := range r.Shards() {
			keys += s.Misplaced(count)
		}
		if keys == 0 {
			return nil
		}
		return []problem.Problem{{
			Kind: problem.InternalTopicGrown,
			Cause: fmt.Sprintf("topic %s was grown to %d partitions, so the earlier state of %s is not used",
				r.Topic(), count, prose.Count(keys, "id")),
			Fix: fix,
		}}
	}
}
