package task

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// ID identifies a task.
type ID struct {
	Subtopology string
	Partition   int32
}

// String returns the name of the task in the logs of Kafka Streams, such as 0_3.
func (id ID) String() string { return id.Subtopology + "_" + strconv.Itoa(int(id.Partition)) }

func (id ID) compare(other ID) int {
	return cmp.Or(strings.Compare(id.Subtopology, other.Subtopology), cmp.Compare(id.Partition, other.Partition))
}

// Partitions is some tasks of one subtopology.
type Partitions struct {
	Subtopology string
	Partitions  []int32
}

// Set is an immutable set of tasks. Subtopologies and partitions are in ascending order, without duplicates, and no
// subtopology is empty. Nil is the empty set.
type Set []Partitions

// NewSet returns the set of the listed tasks, which may be in any order and repeated. It copies them.
func NewSet(list []Partitions) Set { return SetOf(Set(list).ids()...) }

// SetOf returns the set of the given tasks. It sorts ids in place.
func SetOf(ids ...ID) Set {
	slices.SortFunc(ids, ID.compare)
	var set Set
	partitions, start := make([]int32, 0, len(ids)), 0
	for i, id := range ids {
		if i == 0 || id != ids[i-1] {
			partitions = append(partitions, id.Partition)
		}
		if i+1 == len(ids) || ids[i+1].Subtopology != id.Subtopology {
			set = append(set, Partitions{id.Subtopology, slices.Clip(partitions[start:])})
			start = len(partitions)
		}
	}
	return set
}

func (s Set) ids() []ID { return slices.AppendSeq(make([]ID, 0, s.Count()), s.All()) }

// Count returns the number of tasks.
func (s Set) Count() (n int) {
	for _, p := range s {
		n += len(p.Partitions)
	}
	return n
}

// Of returns the partitions of one subtopology.
func (s Set) Of(subtopology string) []int32 {
	i, found := slices.BinarySearchFunc(s, subtopology, func(p Partitions, id string) int {
		return strings.Compare(p.Subtopology, id)
	})
	if !found {
		return nil
	}
	return s[i].Partitions
}

// Has reports whether the task is in the set.
func (s Set) Has(id ID) bool {
	_, found := slices.BinarySearch(s.Of(id.Subtopology), id.Partition)
	return found
}

// All returns the tasks in order.
func (s Set) All() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for _, p := range s {
			for _, partition := range p.Partitions {
				if !yield(ID{p.Subtopology, partition}) {
					return
				}
			}
		}
	}
}

// Equal reports whether both sets have the same tasks.
func (s Set) Equal(other Set) bool {
	return slices.EqualFunc(s, other, func(a, b Partitions) bool {
		return a.Subtopology == b.Subtopology && slices.Equal(a.Partitions, b.Partitions)
	})
}

// Filter returns the tasks for which keep is true. It calls keep once for each, in order, and returns s itself if it
// keeps them all.
func (s Set) Filter(keep func(ID) bool) Set {
	kept := make([]ID, 0, 64) // on the stack, and enough for most members
	for id := range s.All() {
		if keep(id) {
			kept = append(kept, id)
		}
	}
	if len(kept) == s.Count() {
		return s
	}
	return SetOf(kept...)
}

// Intersect returns the tasks that are in both sets.
func (s Set) Intersect(other Set) Set { return s.Filter(other.Has) }

// Subtract returns the tasks of s that are not in other.
func (s Set) Subtract(other Set) Set { return s.Filter(func(id ID) bool { return !other.Has(id) }) }

// Union returns the tasks that are in either set.
func (s Set) Union(other Set) Set {
	if len(other) == 0 {
		return s
	}
	return NewSet(slices.Concat(s, other))
}

// Assignment is the tasks of one member, by role.
type Assignment struct {
	Active, Standby, Warmup Set
}

// IsEmpty reports whether there is no task in any role.
func (a Assignment) IsEmpty() bool { return len(a.Active)+len(a.Standby)+len(a.Warmup) == 0 }

// Equal reports whether both have the same tasks in each role.
func (a Assignment) Equal(b Assignment) bool {
	return a.Active.Equal(b.Active) && a.Standby.Equal(b.Standby) && a.Warmup.Equal(b.Warmup)
}
