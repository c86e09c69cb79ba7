package assignor

import (
	"cmp"
	"slices"
)

// Range gives the subscribers of each topic contiguous ranges of its partitions, so that topics with the same number
// of partitions and the same subscribers are co-partitioned. Static members keep their range when their id changes.
func Range(members []Member) []Assignment {
	p := newPlan(members)
	order := func(a, b int) int { return compareForRange(&members[a], &members[b]) }
	for k, t := range p.topics {
		if k == 0 || !shared(t.subscribers, p.topics[k-1].subscribers) {
			slices.SortFunc(t.subscribers, order)
		}
		quota, extra := t.size()/len(t.subscribers), t.size()%len(t.subscribers)
		next := t.first
		for i, m := range t.subscribers[:min(len(t.subscribers), t.size())] {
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
