package sharegroup

import (
	"slices"

	"gregor/internal/invariants"
)

func contains(sorted []int32, partition int32) bool {
	_, found := slices.BinarySearch(sorted, partition)
	return found
}

// checkCall is called before a call is handed out.
func (g *Group) checkCall(call *Call) {
	if g.call != nil {
		invariants.Failf("group %q begins a call while another is in progress", g.id)
	}
	overflown := call.StateEpoch < 0 // from a stored epoch
	if len(call.Initialize) > 0 && !overflown && call.StateEpoch <= g.retry.stateEpoch {
		invariants.Failf("state epoch %d of group %q does not fence the failed call of epoch %d",
			call.StateEpoch, g.id, g.retry.stateEpoch)
	}
	for _, p := range call.Initialize {
		t := g.topics[p.Topic]
		listed := t != nil && (contains(t.initializing, p.Index) || contains(t.initialized, p.Index))
		if !listed {
			invariants.Failf("group %q creates state for partition %v without listing it", g.id, p.Partition)
		}
		if !call.exclusive && contains(t.initialized, p.Index) {
			invariants.Failf("group %q resets partition %v, which no administrator has asked for", g.id, p.Partition)
		}
	}
}

// checkTargets checks the result of the assignor.
func (g *Group) checkTargets(members []*member) {
	for _, m := range members {
		for p := range m.target.Partitions.All() {
			if t := g.topics[p.Topic]; t == nil || !contains(t.initialized, p.Index) {
				invariants.Failf("member %q of group %q is to read partition %v, which has no state", m.id, g.id, p)
			}
		}
	}
}
