package streamsgroup

import (
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/internal/invariants"
)

// reconcile takes m one step towards its target. owned is what it says it has, or nil.
func (g *Group) reconcile(s *step, m *member, owned *task.Assignment) {
	old := &m.current
	if old.State == grouprecord.StableTasks && old.Epoch == g.target.Epoch || mayOwnAny(owned, old.Pending) {
		return
	}
	next := g.nextAssignment(m, owned)
	if !sameTasks(old, &next) {
		next.AssignedAt = assignmentEpochs(&next, func(id task.ID) int32 {
			if old.Assigned.Active.Has(id) {
				return old.AssignmentEpoch(id)
			}
			return next.Epoch
		})
	} else if next.Epoch == old.Epoch && next.State == old.State {
		return
	}
	if invariants.Enabled {
		g.checkReconciliation(m, &next, owned)
	}
	g.setCurrent(s, m, next)
}

// nextAssignment returns what follows once m has revoked its pending tasks. A task changes its role on a member without
// being closed, so that state in memory survives.
func (g *Group) nextAssignment(m *member, owned *task.Assignment) grouprecord.StreamsCurrent {
	has, target := m.current.Assigned, m.target
	free := g.released(m, byRole(target, has, task.Set.Subtract))
	isReplica := func(id task.ID) bool { return has.Standby.Has(id) || has.Warmup.Has(id) }
	kept := task.Assignment{
		Active: has.Active.Intersect(target.Active),
		// A replica that is to become active keeps following the changelog until then.
		Standby: has.Standby.Filter(func(id task.ID) bool { return target.Standby.Has(id) || target.Active.Has(id) }),
		Warmup:  has.Warmup.Filter(func(id task.ID) bool { return target.Warmup.Has(id) || target.Active.Has(id) }),
	}
	kept.Standby = kept.Standby.Union(free.Standby.Filter(func(id task.ID) bool {
		return isReplica(id) || has.Active.Has(id)
	}))
	kept.Warmup = kept.Warmup.Union(free.Warmup.Filter(isReplica))
	revoked := byRole(has, kept, task.Set.Subtract)
	revoked.Standby, revoked.Warmup = revoked.Standby.Subtract(kept.Warmup), revoked.Warmup.Subtract(kept.Standby)

	next := m.current
	next.PreviousEpoch = next.Epoch
	if mayOwnAny(owned, revoked) {
		if next.State == grouprecord.UnrevokedTasks {
			next.Epoch = min(next.Epoch+1, g.target.Epoch)
		}
		next.State, next.Assigned, next.Pending = grouprecord.UnrevokedTasks, kept, revoked
		return next
	}
	kept.Standby, kept.Warmup = kept.Standby.Subtract(free.Active), kept.Warmup.Subtract(free.Active)
	next.Epoch, next.Assigned, next.Pending = g.target.Epoch, byRole(kept, free, task.Set.Union), task.Assignment{}
	next.State = grouprecord.UnreleasedTasks
	if byRole(target, next.Assigned, task.Set.Subtract).IsEmpty() {
		next.State = grouprecord.StableTasks
	}
	return next
}

// released returns those of the tasks that no other member keeps from m.
func (g *Group) released(m *member, tasks task.Assignment) task.Assignment {
	inProcess := func(id task.ID) bool {
		_, own := m.holds(id)
		return g.copies[processTask{m.info.ProcessID, id}] == own
	}
	inGroup := func(id task.ID) bool {
		own, _ := m.holds(id)
		return g.active[id] == own && inProcess(id)
	}
	return task.Assignment{
		Active:  tasks.Active.Filter(inGroup),
		Standby: tasks.Standby.Filter(inProcess),
		Warmup:  tasks.Warmup.Filter(inProcess),
	}
}

// dropDuplicates takes from a member that joins again in another process the tasks which that process already has.
func (g *Group) dropDuplicates(s *step, m *member) {
	next := m.current
	if next.Assigned = g.released(m, next.Assigned); !next.Assigned.Equal(m.current.Assigned) {
		next.State, next.Pending = grouprecord.UnreleasedTasks, task.Assignment{}
		next.AssignedAt = assignmentEpochs(&next, m.current.AssignmentEpoch)
		g.setCurrent(s, m, next)
	}
}

// mayOwnAny reports whether a member that says it has owned may have one of the tasks open. A replica counts in either
// role, because the member may not have heard of a change between them.
func mayOwnAny(owned *task.Assignment, tasks task.Assignment) bool {
	if owned == nil {
		return !tasks.IsEmpty()
	}
	isReplica := func(id task.ID) bool { return owned.Standby.Has(id) || owned.Warmup.Has(id) }
	return len(tasks.Active.Intersect(owned.Active)) > 0 ||
		len(tasks.Standby.Filter(isReplica)) > 0 || len(tasks.Warmup.Filter(isReplica)) > 0
}

// byRole applies an operation on sets to each role.
func byRole(a, b task.Assignment, op func(a, b task.Set) task.Set) task.Assignment {
	return task.Assignment{
		Active: op(a.Active, b.Active), Standby: op(a.Standby, b.Standby), Warmup: op(a.Warmup, b.Warmup),
	}
}

func assignmentEpochs(c *grouprecord.StreamsCurrent, epoch func(task.ID) int32) map[task.ID]int32 {
	epochs := make(map[task.ID]int32, c.Assigned.Active.Count()+c.Pending.Active.Count())
	for _, set := range [...]task.Set{c.Assigned.Active, c.Pending.Active} {
		for id := range set.All() {
			epochs[id] = epoch(id)
		}
	}
	return epochs
}
