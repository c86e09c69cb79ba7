package ledger

import (
	"hash/crc32"
	"iter"
	"maps"
)

// shards is the number of parts of a table. A write encodes only those that have changed.
const shards = 256

// table is the entries of a ledger, by name. The zero value is empty.
type table[E any] struct {
	shards  [shards]map[string]E
	changed [shards]bool
	size    int
}

// update is what a table has changed since its last update.
type update[E any] struct {
	shards map[int]map[string]E // copies
	size   int                  // of the whole table
}

func shardOf(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) % shards }

func (t *table[E]) lookUp(name string) (E, bool) {
	e, ok := t.shards[shardOf(name)][name]
	return e, ok
}

func (t *table[E]) get(name string) E { return t.shards[shardOf(name)][name] }

func (t *table[E]) set(name string, e E) {
	i := shardOf(name)
	if t.shards[i] == nil {
		t.shards[i] = map[string]E{}
	}
	t.size -= len(t.shards[i])
	t.shards[i][name] = e
	t.size += len(t.shards[i])
	t.changed[i] = true
}

func (t *table[E]) remove(name string) {
	i := shardOf(name)
	if _, ok := t.shards[i][name]; !ok {
		return
	}
	delete(t.shards[i], name)
	t.size--
	t.changed[i] = true
	if len(t.shards[i]) == 0 {
		t.shards[i] = nil
	}
}

// all yields the entries, which may be set or removed meanwhile.
func (t *table[E]) all() iter.Seq2[string, E] {
	return func(yield func(string, E) bool) {
		for i := range t.shards {
			for name, e := range t.shards[i] {
				if !yield(name, e) {
					return
				}
			}
		}
	}
}

func (t *table[E]) takeUpdate() update[E] {
	u := update[E]{shards: map[int]map[string]E{}, size: t.size}
	for i, changed := range t.changed {
		if changed {
			u.shards[i] = maps.Clone(t.shards[i])
		}
	}
	clear(t.changed[:])
	return u
}
