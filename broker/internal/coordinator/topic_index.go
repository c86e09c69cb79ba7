package coordinator

import (
	"sync"

	"gregor/broker/internal/coordinator/shrinkmap"
)

// TopicIndex finds the keys of a shard that have state of a topic, so that the topic's deletion visits no others. T is
// a topic's name or id. The zero value is empty. It is safe for concurrent use, and its lock is a leaf.
type TopicIndex[T comparable] struct {
	mu     sync.Mutex
	topics shrinkmap.Map[T, *shrinkmap.Map[string, int]]
}

// Count adds n, which may be negative, to the references of a key to a topic.
func (x *TopicIndex[T]) Count(topic T, key string, n int) {
	x.update(topic, key, func(old int) int { return old + n })
}

// Set lists a key for a topic or removes it, for a caller that does not count.
func (x *TopicIndex[T]) Set(topic T, key string, listed bool) {
	x.update(topic, key, func(int) int {
		if listed {
			return 1
		}
		return 0
	})
}

func (x *TopicIndex[T]) update(topic T, key string, count func(old int) int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	keys := x.topics.Get(topic)
	if keys == nil {
		keys = new(shrinkmap.Map[string, int])
		x.topics.Set(topic, keys)
	}
	if n := count(keys.Get(key)); n > 0 {
		keys.Set(key, n)
		return
	}
	keys.Delete(key)
	if keys.Len() == 0 {
		x.topics.Delete(topic)
	}
}

// Keys returns the keys that refer to a topic, in no order.
func (x *TopicIndex[T]) Keys(topic T) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	keys := x.topics.Get(topic)
	if keys == nil {
		return nil
	}
	list := make([]string, 0, keys.Len())
	for key := range keys.All {
		list = append(list, key)
	}
	return list
}
