package group

import "gregor/internal/invariants"

// mayBecome reports whether a group can go from one state to another. Only Adopt skips the rebalance.
func (s State) mayBecome(to State) bool {
	switch s {
	case Dead:
		return to == Empty || to == Stable
	case Empty:
		return to == PreparingRebalance || to == Empty || to == Stable
	case PreparingRebalance:
		return to == CompletingRebalance || to == Empty
	case CompletingRebalance:
		return to == Stable || to == PreparingRebalance
	}
	return to == PreparingRebalance
}

// checkTransition is called before the state changes. It visits all members, as a rebalance does anyway.
func (g *Group) checkTransition(to State) {
	if !g.state.mayBecome(to) {
		invariants.Failf("group %q goes from %v to %v", g.id, g.state, to)
	}
	if len(g.order) != len(g.members) || (to == Empty && len(g.members) > 0) {
		invariants.Failf("group %q becomes %v with %d members by id and %d in order",
			g.id, to, len(g.members), len(g.order))
	}
	if (to == CompletingRebalance || to == Stable) && g.members[g.leader] == nil {
		invariants.Failf("group %q becomes %v, but its leader %q is not a member", g.id, to, g.leader)
	}
	for _, m := range g.order {
		if to == CompletingRebalance && m.joinWaiter == nil && m.instance == "" {
			invariants.Failf("generation %d of group %q has member %q, which has not joined", g.generation, g.id, m.id)
		}
		if to == PreparingRebalance && m.syncWaiter != nil {
			invariants.Failf("group %q rebalances, and the SyncGroup of member %q still waits", g.id, m.id)
		}
	}
}

// checkAssignmentDurable is called before a member is told its assignment.
func (g *Group) checkAssignmentDurable(m *member) {
	if g.state != Stable {
		invariants.Failf("member %q gets an assignment while group %q is %v", m.id, g.id, g.state)
	}
}

// checkNoMembers is called before a group is deleted.
func (g *Group) checkNoMembers() {
	if len(g.members) > 0 {
		invariants.Failf("group %q is deleted with %d members", g.id, len(g.members))
	}
}

// checkStoredCount is called before the number of durable offsets decides whether the whole group expires.
func (g *Store) checkStoredCount() {
	n := 0
	for _, partitions := range g.offsets {
		for _, e := range partitions {
			if e.has {
				n++
			}
		}
	}
	if n != g.stored {
		invariants.Failf("group %q has %d durable offsets, but counts %d", g.id, n, g.stored)
	}
}
