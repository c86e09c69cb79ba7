package assignor

import "slices"

// Simple is the assignor of share groups. With more members than partitions, each partition goes to as many members as
// it takes to give every member one. If subscriptions differ, that holds for each topic by itself.
func Simple(members []Member) []Assignment {
	p := newPlan(members)
	share := func(topics []*planTopic) {
		if size := topics[len(topics)-1].end - topics[0].first; size > 0 {
			p.spread(topics, (len(topics[0].subscribers)+size-1)/size)
		}
	}
	if len(p.topics) > 0 && p.homogeneous() {
		share(p.topics)
	} else {
		for i := range p.topics {
			share(p.topics[i : i+1])
		}
	}
	return p.result()
}

// spread gives each partition of adjacent topics with the same subscribers to copies of them. Their counts differ by
// at most one, and they keep as much as they can. copies is 1, or the least number that leaves no subscriber out.
func (p *plan) spread(topics []*planTopic, copies int) {
	subscribers, first := topics[0].subscribers, topics[0].first
	open := slices.Repeat([]int{copies}, topics[len(topics)-1].end-first) // copies of each partition yet to be given
	quota, extra := len(open)*copies/len(subscribers), len(open)*copies%len(subscribers)
	held := make([][]int, len(subscribers))
	give := func(i, n int) {
		held[i] = append(held[i], n)
		open[n-first]--
	}

	var previous []int
	for i, m := range subscribers {
		previous = p.appendPrevious(previous[:0], m, topics...)
		for _, n := range previous {
			if open[n-first] > 0 && len(held[i]) < quota+min(extra, 1) {
				give(i, n)
			}
		}
		if len(held[i]) > quota {
			extra--
		}
	}

	// With several copies the quota is 1, so no member below its quota can hold a partition already.
	next := 0
	var atQuota []int
	for i := range subscribers {
		for len(held[i]) < quota {
			for open[next] == 0 {
				next++
			}
			give(i, first+next)
		}
		if len(held[i]) == quota {
			atQuota = append(atQuota, i)
		}
	}

	// The remainder goes to members at their quota. They always outnumber the holders of any open partition.
	for ; next < len(open); next++ {
		for open[next] > 0 {
			k := slices.IndexFunc(atQuota, func(i int) bool { return copies == 1 || held[i][0] != first+next })
			give(atQuota[k], first+next)
			atQuota[k] = atQuota[0]
			atQuota = atQuota[1:]
		}
	}
	for i, m := range subscribers {
		p.held[m] = append(p.held[m], held[i]...)
	}
}
