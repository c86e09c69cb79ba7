package shrinkmap

import "maps"

// minPeak is the size up to which a map is not worth copying.
const minPeak = 64

// Map is a map that is copied when it has fallen to a quarter of its largest size, which adds a constant to the cost of
// a deletion. The zero value is empty. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	m    map[K]V
	peak int
}

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return len(m.m) }

// Get returns the value of a key, or the zero value.
func (m *Map[K, V]) Get(key K) V { return m.m[key] }

// Set stores the value of a key.
func (m *Map[K, V]) Set(key K, value V) {
	if m.m == nil {
		m.m = make(map[K]V)
	}
	m.m[key] = value
	m.peak = max(m.peak, len(m.m))
}

// Delete removes a key.
func (m *Map[K, V]) Delete(key K) {
	delete(m.m, key)
	m.shrink()
}

// DeleteFunc removes the keys for which del returns true.
func (m *Map[K, V]) DeleteFunc(del func(K, V) bool) {
	maps.DeleteFunc(m.m, del)
	m.shrink()
}

// All yields the keys and values in no order. The map must not be changed meanwhile.
func (m *Map[K, V]) All(yield func(K, V) bool) { maps.All(m.m)(yield) }

func (m *Map[K, V]) shrink() {
	if m.peak > minPeak && len(m.m) <= m.peak/4 {
		m.m = maps.Collect(maps.All(m.m)) // maps.Clone would keep the capacity
		m.peak = len(m.m)
	}
}
