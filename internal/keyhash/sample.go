package keyhash

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"unicode/utf8"
)

// minMisplaced is the number of keys from which they say something about a topic's other keys. A few may have been
// written to a partition by hand.
const minMisplaced = 8

// minOdds is how unlikely it must be that a hash fits fewer keys than that by chance.
const minOdds = 500

// Sample is the keys of some recent records of a topic, and of its oldest if NeedsOldest has asked for them.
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
	old       bool // it is only among the oldest records
}

// Add notes a recent record. It ignores an empty key, which librdkafka treats like none.
func (s *Sample) Add(key []byte, partition int32, offset int64, tombstone bool) {
	s.add(placed{string(key), partition}, state{offset, tombstone, false})
}

// AddOldest is Add for one of the topic's oldest records.
func (s *Sample) AddOldest(key []byte, partition int32, offset int64, tombstone bool) {
	s.add(placed{string(key), partition}, state{offset, tombstone, true})
}

func (s *Sample) add(at placed, next state) {
	if s.seen == nil {
		s.seen = map[placed]state{}
	}
	if last, ok := s.seen[at]; at.key != "" && (!ok || next.offset > last.offset) {
		s.seen[at] = next
	}
}

// NeedsOldest reports whether the recent records leave room for another hash than Java's. They may come from only one
// of the topic's producers, or have only a few busy keys, so the oldest have to be heard too.
func (s *Sample) NeedsOldest() bool {
	return s.Partitions > 1 && len(s.seen) > 0 && cmp.Or(s.soleFit(false), s.soleFit(true)) != Java
}

// Hash returns the hash of the topic's producers, or Default if the sample does not show it. Values decide first,
// because a tombstone that was sent with the wrong hash says nothing about those.
func (s *Sample) Hash() Hash { return cmp.Or(s.provenHash(false), s.provenHash(true)) }

// provenHash leaves Java's hash only if chance is ruled out, and if Java's has not placed keys of its own.
func (s *Sample) provenHash(withTombstones bool) Hash {
	best := s.soleFit(withTombstones)
	if best == Default || best == Java {
		return best
	}
	var both, onlyBest, onlyJava, neither int
	oldestFit := s.fitsOldest(best)
	for at, last := range s.seen {
		switch fitsBest, fitsJava := s.fits(best, at), s.fits(Java, at); {
		case last.tombstone && !withTombstones:
		case fitsBest && last.old && !oldestFit:
		case fitsBest && fitsJava:
			both++
		case fitsBest:
			onlyBest++
		case fitsJava:
			onlyJava++
		default:
			neither++
		}
	}
	// A small topic has few keys to show. They suffice if a hash fits them all, and would hardly do so by chance.
	fitsAll := onlyJava+neither == 0 && onlyBest > 1 && math.Pow(float64(s.Partitions), float64(both+onlyBest)) >= minOdds
	switch {
	case onlyBest < minMisplaced && !fitsAll:
		return Default
	case onlyJava >= minMisplaced && onlyJava > 2*neither: // after partitions were added, it fits some keys by chance
		return Java
	}
	return best
}

// fitsOldest reports whether a hash fits nine in ten of the oldest keys. If it fits fewer, as after partitions were
// added, that is chance and does not speak for it.
func (s *Sample) fitsOldest(h Hash) bool {
	fits, keys := 0, 0
	for at, last := range s.seen {
		if !last.old || last.tombstone {
			continue
		}
		keys++
		if s.fits(h, at) {
			fits++
		}
	}
	return keys > 0 && 10*fits >= 9*keys
}

func (s *Sample) fits(h Hash, at placed) bool {
	return h.Partition([]byte(at.key), s.Partitions) == at.partition
}

// soleFit returns the hash that fits the most recent keys, if no other fits as many. The oldest keys break a tie. It
// allows for one key in ten that was placed by hand.
func (s *Sample) soleFit(withTombstones bool) Hash {
	fits, keys := map[Hash]int{}, 0
	for at, last := range s.seen {
		if last.old || (last.tombstone && !withTombstones) {
			continue
		}
		keys++
		for _, h := range All() {
			if s.fits(h, at) {
				fits[h]++
			}
		}
	}
	most := 0
	for _, n := range fits {
		most = max(most, n)
	}
	leading := slices.DeleteFunc(slices.Clone(All()), func(h Hash) bool { return fits[h] < most })
	if len(leading) > 1 && keys > 0 {
		leading = slices.DeleteFunc(leading, func(h Hash) bool { return !s.fitsOldest(h) })
	}
	if len(leading) != 1 || 10*most < 9*keys {
		return Default
	}
	return leading[0]
}

// Routing is the hash for a topic's new records, and how a Sample contradicts it.
type Routing struct {
	Hash Hash
	// Fitting is the hash that explains the misplaced keys, or Default if none does.
	Fitting Hash

	misplaced map[string]bool // for each key with a value, whether one is elsewhere than Hash puts it
	followed  map[string]bool // the keys that go where Fitting has put them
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

// RouteByKey is Route for a writer that can treat keys one by one. If the user has not chosen, and too few keys are
// misplaced to say anything about the others, each of them stays in the partition where another hash has put it.
func (s *Sample) RouteByKey(chosen Hash) Routing {
	r := s.Route(chosen)
	if chosen != Default || r.Fitting == Default || r.count >= minMisplaced {
		return r
	}
	r.followed = maps.Clone(r.misplaced)
	for at, last := range s.seen {
		if !last.tombstone && !s.fits(r.Fitting, at) {
			delete(r.followed, at.key)
		}
	}
	return r
}

// Partition returns the partition of a key in a topic that has n of them.
func (r *Routing) Partition(key []byte, n int) int32 {
	if r.followed[string(key)] {
		return r.Fitting.Partition(key, n)
	}
	return r.Hash.Partition(key, n)
}

// Widespread reports whether so many keys are misplaced that any key may be.
func (r *Routing) Widespread() bool {
	return r.count >= minMisplaced && (r.Fitting != Default || 4*r.count >= len(r.misplaced))
}

// Misses reports whether the key itself has been seen with a value in another partition than it would go to.
func (r *Routing) Misses(key []byte) bool {
	return r.misplaced[string(key)] && !r.followed[string(key)]
}

// Splits reports whether a record with this key may go to another partition than the key's earlier records.
func (r *Routing) Splits(key []byte) bool {
	if _, seen := r.misplaced[string(key)]; seen {
		return r.Misses(key)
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
