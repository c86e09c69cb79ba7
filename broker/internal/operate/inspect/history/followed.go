package history

import (
	"cmp"
	"maps"
	"slices"
)

// maxFollowed is the number of busiest topics or groups that are recorded, and also that of the ones asked for.
const maxFollowed = 32

// followed chooses the topics or groups that have a history. The two halves keep a stream of newly busy ones from
// displacing the one that somebody is looking at. The zero value is empty.
type followed[K comparable, V any] struct {
	busiest, asked lru[K, V]
}

// get returns the history of key, or nil.
func (f *followed[K, V]) get(key K) *V {
	if e, ok := f.asked.entries[key]; ok {
		return e.value
	}
	return f.busiest.entries[key].value
}

// ask follows key until maxFollowed others have been asked for.
func (f *followed[K, V]) ask(key K) *V {
	v := cmp.Or(f.get(key), new(V))
	delete(f.busiest.entries, key)
	f.asked.use(key, v)
	return v
}

// ranked is a candidate for the busiest.
type ranked[K any] struct {
	key  K
	load float64
}

// promote follows the candidates with the highest load. The others stay for as long as there is room.
func (f *followed[K, V]) promote(candidates []ranked[K]) {
	slices.SortFunc(candidates, func(a, b ranked[K]) int { return cmp.Compare(b.load, a.load) })
	top := candidates[:min(len(candidates), maxFollowed)]
	for _, c := range top { // first, so that a newcomer does not displace one of them
		if e, ok := f.busiest.entries[c.key]; ok {
			f.busiest.use(c.key, e.value)
		}
	}
	for _, c := range top {
		if f.get(c.key) == nil {
			f.busiest.use(c.key, new(V))
		}
	}
}

// fill follows key if there is room among the busiest. It is the first to make way for one that is busy.
func (f *followed[K, V]) fill(key K) {
	if len(f.busiest.entries) < maxFollowed && f.get(key) == nil {
		v := new(V)
		f.busiest.use(key, v)
		f.busiest.entries[key] = entry[V]{value: v}
	}
}

// update calls record for everything that is followed, and drops those for which it returns false.
func (f *followed[K, V]) update(record func(K, *V) (keep bool)) {
	for _, half := range []*lru[K, V]{&f.busiest, &f.asked} {
		maps.DeleteFunc(half.entries, func(key K, e entry[V]) bool { return !record(key, e.value) })
	}
}

// lru keeps the maxFollowed entries that were used last.
type lru[K comparable, V any] struct {
	entries map[K]entry[V]
	uses    uint64
}

type entry[V any] struct {
	value   *V
	lastUse uint64
}

func (l *lru[K, V]) use(key K, v *V) {
	if l.entries == nil {
		l.entries = make(map[K]entry[V])
	}
	l.uses++
	l.entries[key] = entry[V]{v, l.uses}
	if len(l.entries) <= maxFollowed {
		return
	}
	oldest := key
	for k, e := range l.entries {
		if e.lastUse < l.entries[oldest].lastUse {
			oldest = k
		}
	}
	delete(l.entries, oldest)
}
