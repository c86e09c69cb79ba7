package consumergroup

import (
	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/invariants"
)

// The checks look at what an event changes, because the records of a damaged log may add up to any state.

func holds(c *grouprecord.Current, p assignor.Partition) bool {
	return c.Assigned.Has(p) || c.Pending.Has(p)
}

// checkSingleOwner is called before the partitions of m change.
func (g *Group) checkSingleOwner(m *member, next *grouprecord.Current) {
	for _, partitions := range [...]assignor.Assignment{next.Assigned, next.Pending} {
		for p := range partitions.All() {
			if !holds(&m.current, p) && (g.owners[p] > 0 || !m.target.Has(p)) {
				invariants.Failf("member %q of group %q gets partition %v, which has %d owners; its target is %v",
					m.id, g.id, p, g.owners[p], m.target)
			}
		}
	}
}

// checkReconciliation is called before m takes a step towards its target. o is what it says it owns.
func (g *Group) checkReconciliation(m *member, next *grouprecord.Current, o owned) {
	old := &m.current
	if old.Epoch <= g.target.Epoch && (next.Epoch < old.Epoch || next.Epoch > g.target.Epoch) {
		invariants.Failf("member %q of group %q goes from epoch %d to %d, at assignment epoch %d",
			m.id, g.id, old.Epoch, next.Epoch, g.target.Epoch)
	}
	if len(next.Pending) > 0 && next.Epoch != old.Epoch {
		invariants.Failf("member %q of group %q enters epoch %d before it has revoked %v",
			m.id, g.id, next.Epoch, next.Pending)
	}
	held := old.Assigned
	if old.State == grouprecord.UnrevokedPartitions {
		held = m.partitions()
	}
	released := held.Filter(func(p assignor.Partition) bool { return !holds(next, p) })
	if len(released) > 0 && o.mayInclude(released) {
		invariants.Failf("group %q releases %v, which member %q may still read", g.id, released, m.id)
	}
}

// checkTargets checks the result of the assignor.
func (g *Group) checkTargets(members []*member) {
	taken := make(map[assignor.Partition]bool)
	for _, m := range members {
		for p := range m.target.All() {
			if taken[p] {
				invariants.Failf("partition %v is in two targets of group %q", p, g.id)
			}
			taken[p] = true
		}
	}
}

// checkEmpty is called when the last member has gone. A partition that stayed owned would never be assigned again.
func (g *Group) checkEmpty() {
	if len(g.owners) > 0 || len(g.stable) > 0 || g.classic != 0 {
		invariants.Failf("the empty group %q counts %d owned partitions, %d member epochs and %d classic members",
			g.id, len(g.owners), len(g.stable), g.classic)
	}
}

// checkUnchanged is called when a request is rejected.
func (g *Group) checkUnchanged(s *step, err error) {
	if len(s.records) > 0 {
		invariants.Failf("group %q writes %d records for a request that it rejects: %v", g.id, len(s.records), err)
	}
}
