package assignor

import (
	"cmp"
	"slices"
)

// Range gives the subscribers of each topic contiguous ranges of its partitions, so that topics with the same number
// of partitions and the same subscribers are co-partitioned. Static members keep their range when their id changes.
func Range(members []Member) []Assignment {
	p := newPlan(members)
	for _, t := range p.topics {
		slices.SortFunc(t.subscribers, func(a, b int) int { return compareForRange(&members[a], &members[b]) })
		quota, extra := t.size()/len(t.subscribers), t.size()%len(t.subscribers)
		next := t.first
		for i, m := range t.subscribers {
			end := next + quota
			if i < extra {
				end++
			}
			for ; next < end; next++ {
				p.held[m] = append(p.held[m], next)
			}
		}
	}
	return p.result()
}

// compareForRange orders static members by instance id, before the others by member id.
func compareForRange(a, b *Member) int {
	switch {
	case a.InstanceID != "" && b.InstanceID == "":
		return -1
	case a.InstanceID == "" && b.InstanceID != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.InstanceID, b.InstanceID), cmp.Compare(a.ID, b.ID))
}
