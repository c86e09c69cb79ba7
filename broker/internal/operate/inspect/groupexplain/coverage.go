package groupexplain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/prose"
)

// coverage is where the assignment of a classic group differs from its subscriptions. The group's leader writes the
// assignment, and some clients assign only their own topics, to all members. Nobody gets an error for that.
type coverage struct {
	// unowned has the subscribed partitions that no member has. stray has those whose member does not subscribe to
	// their topic, although another does.
	unowned, stray []string
	// unownedOf and strayOf have one of those for each member that it concerns, by member id.
	unownedOf, strayOf map[string]string
}

func partitionName(topic string, number int32) string { return fmt.Sprintf("%s-%d", topic, number) }

// isSettled reports whether the members have had the time to follow their last rebalance.
func (f *facts) isSettled(assignor string) bool {
	wait := seekTime
	if strings.Contains(assignor, "cooperative") || assignor == "stream" {
		// Partitions have no owner between two rounds, and the second begins only when a member polls again.
		wait = longRebalance
	}
	return f.History.Current() == nil && f.since(f.assignedAt()) >= wait
}

// compareAssignment returns the coverage of a classic group. size gives the partitions of a topic, or 0 if it is hidden.
func compareAssignment(members []groupcoord.Member, size func(topic string) int32) coverage {
	sizes := map[string]int32{}
	for _, m := range members {
		if m.Unreadable { // it may have any partition
			return coverage{}
		}
		for _, topic := range m.Topics {
			if _, ok := sizes[topic]; !ok {
				sizes[topic] = size(topic)
			}
		}
	}
	c := coverage{unownedOf: map[string]string{}, strayOf: map[string]string{}}
	owned := map[group.Partition]bool{}
	for _, m := range members {
		subscribed := slices.Sorted(slices.Values(m.Topics))
		for _, a := range m.Assignment {
			_, subscribes := slices.BinarySearch(subscribed, a.Topic)
			for _, n := range a.Partitions {
				owned[group.Partition{Topic: a.Topic, Number: n}] = true
				// A subscription that cannot be read is empty.
				if !subscribes && len(subscribed) > 0 && n >= 0 && n < sizes[a.Topic] {
					c.strayOf[m.ID] = partitionName(a.Topic, n)
					c.stray = append(c.stray, c.strayOf[m.ID])
				}
			}
		}
	}
	slices.Sort(c.stray)
	c.stray = slices.Compact(c.stray)
	firstUnowned := map[string]string{}
	for _, topic := range slices.Sorted(maps.Keys(sizes)) {
		before := len(c.unowned)
		for n := range sizes[topic] {
			if !owned[group.Partition{Topic: topic, Number: n}] {
				c.unowned = append(c.unowned, partitionName(topic, n))
				firstUnowned[topic] = c.unowned[before]
			}
		}
	}
	for _, m := range members {
		if i := slices.IndexFunc(m.Topics, func(topic string) bool { return firstUnowned[topic] != "" }); i >= 0 {
			c.unownedOf[m.ID] = firstUnowned[m.Topics[i]]
		}
	}
	return c
}

// correct replaces a finding that would hide a partition that is not read.
func (c coverage) correct(id string, o finding) finding {
	switch {
	case o.urgency != unlisted:
	case c.strayOf[id] != "" && rank(o.verdict) < rank(Affected):
		return found(Affected, 0, "it has been assigned %s, but does not subscribe to that topic", c.strayOf[id])
	case c.unownedOf[id] != "" && o.verdict == Healthy:
		// This is no fault yet: the partition may be so new that the group's leader has not seen it.
		return found(Unknown, 0, "it subscribes to the topic of %s, which no member has", c.unownedOf[id])
	}
	return o
}

func (c coverage) notes() (notes []string) {
	const fix = "give all members the same subscription, or each subscription its own group."
	if len(c.stray) > 0 {
		notes = append(notes, fmt.Sprintf("The group's leader has assigned %s to a member that does not subscribe to "+
			"the topic. To have all records read, %s", listPartitions(c.stray), fix))
	}
	if len(c.unowned) > 0 {
		notes = append(notes, fmt.Sprintf("The group subscribes to %s, which no member has. Clients find new partitions "+
			"within metadata.max.age.ms. If it lasts longer, %s", listPartitions(c.unowned), fix))
	}
	return notes
}

// listPartitions names the first few.
func listPartitions(names []string) string {
	list := strings.Join(names[:min(len(names), maxNamedSuspects)], ", ")
	if more := len(names) - maxNamedSuspects; more > 0 {
		list += " and " + prose.Count(more, "other partition")
	}
	return list
}
