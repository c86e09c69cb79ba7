package assignor

import (
	"cmp"
	"container/heap"
	"slices"
)

// maxPasses bounds the work for a group whose members have different subscriptions. Each pass improves the balance,
// and only long chains of overlapping subscriptions need more than a few.
const maxPasses = 32

// Uniform gives the members as equal a number of partitions as their subscriptions allow, and moves few partitions.
func Uniform(members []Member) []Assignment {
	p := newPlan(members)
	switch {
	case len(p.topics) == 0:
	case p.homogeneous():
		p.spread(p.topics, 1)
	default:
		p.balance()
	}
	return p.result()
}

const nobody = -1

// balance assigns partitions to members with different subscriptions.
func (p *plan) balance() {
	owners := slices.Repeat([]int{nobody}, p.size())
	lightest := byLoad{load: make([]int, len(p.members))}
	var previous []int
	for _, t := range p.topics {
		for _, m := range t.subscribers {
			previous = p.appendPrevious(previous[:0], m, t)
			for _, n := range previous {
				if owners[n] == nobody {
					owners[n] = m
					lightest.load[m]++
				}
			}
		}
	}

	// Topics with the least choice go first: many partitions for each subscriber, then few subscribers.
	topics := slices.Clone(p.topics)
	slices.SortStableFunc(topics, func(a, b *planTopic) int {
		return cmp.Or(
			cmp.Compare(b.size()*len(a.subscribers), a.size()*len(b.subscribers)),
			cmp.Compare(len(a.subscribers), len(b.subscribers)))
	})
	for _, t := range topics {
		lightest.reset(t.subscribers)
		for n := t.first; n < t.end; n++ {
			if owners[n] == nobody {
				owners[n] = lightest.take()
			}
		}
	}
	for pass, moved := 0, true; moved && pass < maxPasses; pass++ {
		moved = false
		for _, t := range topics {
			moved = lightest.level(t.subscribers, owners[t.first:t.end]) || moved
		}
	}
	for n, m := range owners {
		p.held[m] = append(p.held[m], n)
	}
}

// byLoad is a heap of members, with the one that has the fewest partitions on top.
type byLoad struct {
	members []int
	load    []int // of every member of the group
}

func (h *byLoad) reset(members []int) {
	h.members = append(h.members[:0], members...)
	heap.Init(h)
}

// take counts one more partition for the member on top, and returns it.
func (h *byLoad) take() int {
	m := h.members[0]
	h.load[m]++
	heap.Fix(h, 0)
	return m
}

// level moves partitions of one topic to its least loaded subscribers, from owners that have at least two more. It
// reports whether any moved.
func (h *byLoad) level(subscribers, owners []int) (moved bool) {
	h.reset(subscribers)
	for i, owner := range slices.Backward(owners) {
		// The owner's place in the heap may be too low after this, which only leaves a move to the next pass.
		if h.load[owner] > h.load[h.members[0]]+1 {
			h.load[owner]--
			owners[i], moved = h.take(), true
		}
	}
	return moved
}

func (h *byLoad) Len() int      { return len(h.members) }
func (h *byLoad) Swap(i, j int) { h.members[i], h.members[j] = h.members[j], h.members[i] }
func (h *byLoad) Push(m any)    { h.members = append(h.members, m.(int)) }

func (h *byLoad) Less(i, j int) bool {
	a, b := h.members[i], h.members[j]
	return cmp.Or(cmp.Compare(h.load[a], h.load[b]), cmp.Compare(a, b)) < 0
}

func (h *byLoad) Pop() any {
	last := h.members[len(h.members)-1]
	h.members = h.members[:len(h.members)-1]
	return last
}
