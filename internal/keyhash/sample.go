package keyhash

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"
)

// minMisplaced is the number of keys from which they say something about a topic's other keys. A few may have been
// written to a partition by hand.
const minMisplaced = 8

// Sample is the keys of some recent records of a topic.
type Sample struct {
	Partitions int  // of the topic
	Partial    bool // some partitions could not be read
	seen       map[placed]state
}

type placed struct {
	key       string
	partition int32
}

// state is the last record of a key in a partition.
type state struct {
	offset    int64
	tombstone bool
}

// Add notes a record. It ignores an empty key, which librdkafka treats like none.
func (s *Sample) Add(key []byte, partition int32, offset int64, tombstone bool) {
	if s.seen == nil {
		s.seen = map[placed]state{}
	}
	at := placed{string(key), partition}
	if last, ok := s.seen[at]; len(key) > 0 && (!ok || offset > last.offset) {
		s.seen[at] = state{offset, tombstone}
	}
}

// Hash returns the hash that alone fits the sample, or Default. Values decide first, because a tombstone that was sent
// with the wrong hash says nothing about the topic's producers.
func (s *Sample) Hash() Hash { return cmp.Or(s.soleFit(false), s.soleFit(true)) }

// soleFit allows for one key in ten that was placed by hand.
func (s *Sample) soleFit(withTombstones bool) (best Hash) {
	fits, keys := map[Hash]int{}, 0
	for at, last := range s.seen {
		if last.tombstone && !withTombstones {
			continue
		}
		keys++
		for _, h := range All() {
			if h.Partition([]byte(at.key), s.Partitions) == at.partition {
				fits[h]++
			}
		}
	}
	most := 0
	for _, h := range All() {
		switch {
		case fits[h] > most:
			best, most = h, fits[h]
		case fits[h] == most:
			best = Default
		}
	}
	if 10*most < 9*keys {
		return Default
	}
	return best
}

// Routing is the hash for a topic's new records, and how a Sample contradicts it.
type Routing struct {
	Hash Hash
	// Fitting is the hash that explains the misplaced keys, or Default if none does.
	Fitting Hash

	misplaced map[string]bool // for each key with a value, whether one is elsewhere than Hash puts it
	count     int             // of the misplaced keys
	binary    bool            // all keys with a value begin with a zero, as those with a schema do
}

// Route returns the hash that the user has chosen, or else the topic's, or else Java's. A chosen hash is contradicted
// only by one that explains all keys, because no choice fits a topic that was written with two.
func (s *Sample) Route(chosen Hash) Routing {
	r := Routing{Hash: cmp.Or(chosen, s.Hash(), Java), misplaced: map[string]bool{}, binary: true}
	fits, explains, misplaced, values := map[Hash]int{}, map[Hash]int{}, 0, 0
	for at, last := range s.seen {
		if last.tombstone {
			continue
		}
		values++
		key := []byte(at.key)
		r.binary = r.binary && key[0] == 0
		isMisplaced := r.Hash.Partition(key, s.Partitions) != at.partition
		if isMisplaced {
			misplaced++
		}
		if isMisplaced && !r.misplaced[at.key] {
			r.count++
		}
		r.misplaced[at.key] = r.misplaced[at.key] || isMisplaced
		for _, h := range All() {
			if h.Partition(key, s.Partitions) != at.partition {
				continue
			}
			fits[h]++
			if isMisplaced {
				explains[h]++
			}
		}
	}
	for _, h := range All() {
		if 10*explains[h] > 9*misplaced && fits[h] > fits[r.Fitting] {
			r.Fitting = h
		}
	}
	if values == 0 || (chosen != Default && fits[r.Fitting] < values) {
		return Routing{Hash: r.Hash}
	}
	return r
}

// Widespread reports whether so many keys are misplaced that any key may be.
func (r *Routing) Widespread() bool {
	return r.count >= minMisplaced && (r.Fitting != Default || 4*r.count >= len(r.misplaced))
}

// Splits reports whether a record with this key may go to another partition than the key's earlier records.
func (r *Routing) Splits(key []byte) bool {
	if misplaced, seen := r.misplaced[string(key)]; seen {
		return misplaced
	}
	return len(key) > 0 && r.Widespread()
}

// IsForeign reports whether a key is text, although the topic's keys are binary.
func (r *Routing) IsForeign(key []byte) bool {
	return r.binary && len(key) > 0 && utf8.Valid(key) && !slices.Contains(key, 0)
}

// Describe says why keys may be split. The caller adds the fix.
func (r *Routing) Describe() string {
	cause := "its producers choose partitions in their own way, or partitions were added"
	if r.Fitting != Default {
		cause = fmt.Sprintf("they fit the %s partitioner", r.Fitting)
	}
	return fmt.Sprintf("the topic has keys in other partitions than the %s partitioner chooses (%s), so new records "+
		"may be out of order with older ones, and tombstones may delete nothing", r.Hash, cause)
}

// ForeignKey says why a tombstone for which IsForeign holds is useless. The caller adds the fix.
const ForeignKey = "the topic's keys are binary, as with a schema, and this one is text, so its tombstone would delete nothing"
