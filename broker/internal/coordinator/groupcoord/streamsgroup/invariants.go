package streamsgroup

import (
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/internal/invariants"
)

// The checks look at what an event changes, because the records of a damaged log may add up to any state.

// checkReconciliation is called before m takes a step towards its target. owned is what it says it has, or nil.
func (g *Group) checkReconciliation(m *member, next *grouprecord.StreamsCurrent, owned *task.Assignment) {
	old := &m.current
	if old.Epoch <= g.target.Epoch && (next.Epoch < old.Epoch || next.Epoch > g.target.Epoch) {
		invariants.Failf("member %q of group %q goes from epoch %d to %d, at assignment epoch %d",
			m.id, g.id, old.Epoch, next.Epoch, g.target.Epoch)
	}
	g.checkSingleOwner(m, next.Assigned)
	for _, set := range [...]task.Set{old.Assigned.Active, old.Pending.Active} {
		for id := range set.All() {
			released := !next.Assigned.Active.Has(id) && !next.Pending.Active.Has(id)
			if released && (owned == nil || owned.Active.Has(id)) {
				invariants.Failf("group %q releases task %v, which member %q may still run", g.id, id, m.id)
			}
		}
	}
}

// checkSingleOwner checks that the tasks which are new to m are free.
func (g *Group) checkSingleOwner(m *member, next task.Assignment) {
	for id := range next.Active.All() {
		if active, _ := m.holds(id); active == 0 && g.active[id] > 0 {
			invariants.Failf("member %q of group %q gets task %v, which is active on another", m.id, g.id, id)
		}
	}
	for _, set := range [...]task.Set{next.Active, next.Standby, next.Warmup} {
		for id := range set.All() {
			if _, copies := m.holds(id); copies == 0 && g.copies[processTask{m.info.ProcessID, id}] > 0 {
				invariants.Failf("member %q of group %q gets task %v, which its process has already", m.id, g.id, id)
			}
		}
	}
}

// checkTargets checks the result of the assignor.
func (g *Group) checkTargets(members []*member) {
	taken := make(map[task.ID]bool)
	for _, m := range members {
		for id := range m.target.Active.All() {
			if taken[id] {
				invariants.Failf("task %v is active in two targets of group %q", id, g.id)
			}
			taken[id] = true
		}
	}
}

// checkEmpty is called when the last member has gone. A task that stayed owned would never be assigned again.
func (g *Group) checkEmpty() {
	if len(g.active) > 0 || len(g.copies) > 0 || g.offsetBytes != 0 {
		invariants.Failf("the empty group %q counts %d active tasks, %d copies and %d bytes of task offsets",
			g.id, len(g.active), len(g.copies), g.offsetBytes)
	}
}
