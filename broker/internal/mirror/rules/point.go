package rules

import (
	"maps"
	"slices"

	"gregor/broker/internal/mirror/link"
)

// Behind returns the first topic whose in-sync replicas do not all have the records below its ends, or "".
func Behind(ends map[string][]int64, reports map[string]Reports) string {
	for _, name := range slices.Sorted(maps.Keys(ends)) {
		if len(ends[name]) > len(reports[name]) { // a partition that was added later needs no records
			return name
		}
		for n, end := range ends[name] {
			if r := reports[name][n]; r == nil || r.Failure != "" || r.Copied() < end {
				return name
			}
		}
	}
	return ""
}

// Shrunk reports whether the source has lost records between two readings of its ends.
func Shrunk(before, now map[string][]int64) bool {
	for name, ends := range before {
		for n := range min(len(ends), len(now[name])) {
			if now[name][n] < ends[n] {
				return true
			}
		}
	}
	return false
}

// Holds reports whether a leader holds a commit back.
func (reports Reports) Holds() bool {
	return slices.ContainsFunc(reports, func(r *link.PartitionReport) bool { return r != nil && r.Holds })
}

// HoldsBelow reports whether a leader may hold a commit back that lies below the given ends.
func (reports Reports) HoldsBelow(stored link.Numbers) bool {
	if !reports.Holds() {
		return false
	}
	ends := stored.List()
	return slices.ContainsFunc(reports, func(r *link.PartitionReport) bool {
		return r != nil && r.Holds && r.HighWatermark < link.OffsetOf(ends, r.Partition)
	})
}

// Undecided reports whether the topic has a transaction whose outcome a point could decide.
func (reports Reports) Undecided() bool {
	return slices.ContainsFunc(reports, func(r *link.PartitionReport) bool {
		return r != nil && (r.Holds || r.OpenTransaction)
	})
}

// ReleasedAbove reports whether a leader has released commits above the given ends.
func (reports Reports) ReleasedAbove(stored link.Numbers) bool {
	ends := stored.List()
	return slices.ContainsFunc(reports, func(r *link.PartitionReport) bool {
		return r != nil && r.ReleasedEarly > link.OffsetOf(ends, r.Partition)
	})
}

// Released returns the offsets below which the leaders hold nothing back, or "" if one has yet to tell.
func (reports Reports) Released() link.Numbers {
	ends := make([]int64, len(reports))
	for n, r := range reports {
		switch {
		case r == nil || r.Generation < 0:
			return ""
		case r.Holds:
			ends[n] = r.HighWatermark
		default:
			ends[n] = r.End
		}
	}
	return link.FormatNumbers(ends)
}

// WithEarlyReleases returns the given ends, raised to what the leaders have released.
func (reports Reports) WithEarlyReleases(stored link.Numbers) link.Numbers {
	before, ends := stored.List(), make([]int64, len(reports))
	for n, r := range reports {
		ends[n] = link.OffsetOf(before, int32(n))
		if r != nil {
			ends[n] = max(ends[n], r.ReleasedEarly)
		}
	}
	return link.FormatNumbers(ends)
}

// CutEpoch returns the highest leader epoch under which a partition was cut and waits for a later one. It reports false
// if none waits.
func (reports Reports) CutEpoch() (epoch int32, found bool) {
	for _, r := range reports {
		if r != nil && r.NeedsEpoch {
			epoch, found = max(epoch, r.LeaderEpoch), true
		}
	}
	return epoch, found
}
