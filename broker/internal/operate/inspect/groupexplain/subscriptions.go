package groupexplain

import (
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
)

// maxMissing limits the topics that do not exist in one explanation.
const maxMissing = 3

// noteSubscription notes what a member asks for in vain. Clients get no error for that.
func (f *facts) noteSubscription(m groupcoord.Member, catalog *replica.Catalog) {
	for _, topic := range m.Topics {
		if len(f.missing[m.ID]) < maxMissing && catalog.ByName(topic) == nil && f.mayDescribe(topic) {
			f.missing[m.ID] = append(f.missing[m.ID], topic)
		}
	}
	if m.Pattern != "" {
		f.patterns[m.ID] = m.Pattern
	}
}

// judgeSpare returns the verdict on a member without partitions.
func (f *facts) judgeSpare(id string) finding {
	for _, assigned := range f.assigned {
		if assigned {
			return found(Healthy, 0, "it has no partitions and stands by")
		}
	}
	if pattern, ok := f.patterns[id]; ok {
		return found(Unknown, 0, "no member has a partition. Check that its pattern %s matches the whole name of a "+
			"topic that it may describe", prose.Quote(pattern))
	}
	return found(Unknown, 0, "no member has a partition")
}

// withSubscription replaces a finding that would hide a missing topic.
func (f *facts) withSubscription(id string, o finding) finding {
	if missing := f.missing[id]; len(missing) > 0 && rank(o.verdict) < rank(Affected) && o.urgency == unlisted {
		return found(Affected, 0, "it subscribes to topic %s, which does not exist", prose.Quote(missing[0]))
	}
	return o
}

// subscriptionNotes names the topics that members subscribe to and that do not exist.
func (f *facts) subscriptionNotes() (notes []string) {
	subscribers := map[string]int{}
	for _, topics := range f.missing {
		for _, topic := range topics {
			subscribers[topic]++
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(subscribers))[:min(len(subscribers), maxMissing)] {
		notes = append(notes, fmt.Sprintf("Topic %s does not exist, but is in the subscription of %s. "+
			"Correct the name, or create the topic.", prose.Quote(topic), prose.Count(subscribers[topic], "member")))
	}
	return notes
}
