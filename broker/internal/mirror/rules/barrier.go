package rules

import (
	"maps"
	"slices"
)

// Barrier is what has to be copied before a reading of progress may count here. Work writes its records before it
// stores its progress, so all of them lie below the ends that the source shows afterwards.
type Barrier struct {
	// Ends were read after the progress, by topic and partition. One that the source has not told is -1.
	Ends map[string][]int64
	// later are those of a later round. A transaction's offsets can show before its other markers are written, so those
	// markers may lie between the two.
	later map[string][]int64
}

// Observe takes the ends of a later round, which also stand in for those that were not known. marked reports whether
// a topic had, before they were read, the markers of all commits that the progress may rest on.
func (b *Barrier) Observe(ends map[string][]int64, marked func(topic string) bool) {
	if b.later == nil {
		b.later = map[string][]int64{}
	}
	for name, first := range b.Ends {
		if b.later[name] == nil {
			b.later[name] = slices.Repeat([]int64{-1}, len(first))
		}
		for n := range min(len(first), len(ends[name])) {
			if first[n] < 0 {
				first[n] = ends[name][n]
			}
			if b.later[name][n] < 0 && marked(name) {
				b.later[name][n] = ends[name][n]
			}
		}
	}
}

// Lacking returns the first topic whose copy has not passed the barrier, or "".
func (b *Barrier) Lacking(reports map[string]Reports) string {
	for _, name := range slices.Sorted(maps.Keys(b.Ends)) {
		for n := range b.Ends[name] {
			if !b.passed(name, n, reports[name]) {
				return name
			}
		}
	}
	return ""
}

func (b *Barrier) passed(topic string, n int, reports Reports) bool {
	end := b.Ends[topic][n]
	if end < 0 || n >= len(reports) || !verified(reports[n]) {
		return false
	}
	if reports[n].LastStable >= end {
		return true
	}
	// A transaction that is open at the later end is not one that the progress rests on, and may stay open for long.
	later := b.later[topic]
	return later != nil && later[n] >= 0 && reports[n].HighWatermark >= max(end, later[n])
}

// End returns the end of a partition, and false if the barrier has none for it.
func (b *Barrier) End(topic string, partition int32) (int64, bool) {
	if partition < 0 || int(partition) >= len(b.Ends[topic]) {
		return 0, false
	}
	return b.Ends[topic][partition], true
}

// Start returns where a group begins that has come to offset at the source, until that has passed its barrier. Without
// any offset, the group would skip to the end after a failover. It reports false where Cap does.
func (reports Reports) Start(partition int32, offset int64) (int64, bool) {
	capped, ok := reports.Cap(partition, offset)
	if !ok {
		return 0, false
	}
	return min(capped, max(reports[partition].SourceStart, 0)), true
}
