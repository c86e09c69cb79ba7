package consumergroup

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/invariants"
)

// owned is the partitions that a member says it owns. It is nil if the request does not say.
type owned []kmsg.ConsumerGroupHeartbeatRequestTopic

// mayInclude reports whether the member may still own one of the partitions.
func (o owned) mayInclude(a assignor.Assignment) bool {
	return o == nil || o.contains(a.Has)
}

// within reports whether the member is known to own nothing but these partitions.
func (o owned) within(a assignor.Assignment) bool {
	return o != nil && !o.contains(func(p assignor.Partition) bool { return !a.Has(p) })
}

func (o owned) contains(match func(assignor.Partition) bool) bool {
	return slices.ContainsFunc(o, func(t kmsg.ConsumerGroupHeartbeatRequestTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(index int32) bool {
			return match(assignor.Partition{Topic: t.TopicID, Index: index})
		})
	})
}

// reconcile moves m as far towards its target as it can go now. It reports whether its assigned partitions changed.
func (g *Group) reconcile(s *step, m *member, o owned, resubscribed bool) bool {
	old := m.current
	var next grouprecord.Current
	switch {
	case old.State == grouprecord.Stable && old.Epoch == g.target.Epoch,
		old.State == grouprecord.UnrevokedPartitions && o.mayInclude(old.Pending):
		if !resubscribed {
			return false
		}
		next = g.withoutUnsubscribed(m, o)
	default:
		next = g.towardsTarget(m, o)
	}
	if !samePartitions(&old, &next) {
		next.AssignedAt = assignmentEpochs(&old, &next)
	} else if next.State == old.State && next.Epoch == old.Epoch && next.PreviousEpoch == old.PreviousEpoch {
		return false
	}
	if invariants.Enabled {
		g.checkReconciliation(m, &next, o)
	}
	g.setCurrent(s, m, next)
	switch {
	case m.isClassic(): // its timer runs between the requests of a rebalance
	case next.State == grouprecord.UnrevokedPartitions:
		g.startRebalanceTimer(s, m)
	default:
		m.StopRebalanceTimer()
	}
	return !next.Assigned.Equal(old.Assigned)
}

// towardsTarget returns the next state of m, which has nothing left to revoke from earlier steps. If it owns partitions
// outside its target, it keeps its epoch until it has revoked them. Otherwise it enters the assignment epoch and gets
// every partition of its target that is free.
func (g *Group) towardsTarget(m *member, o owned) grouprecord.Current {
	old := &m.current
	next := grouprecord.Current{Epoch: old.Epoch, PreviousEpoch: old.Epoch, AssignedAt: old.AssignedAt}
	wanted := g.subscribedPart(m, m.target)
	if revoke := old.Assigned.Subtract(wanted); len(revoke) > 0 && o.mayInclude(revoke) {
		next.State = grouprecord.UnrevokedPartitions
		next.Assigned, next.Pending = old.Assigned.Intersect(wanted), revoke
		return next
	}
	next.Epoch = g.target.Epoch
	next.Assigned = wanted.Filter(func(p assignor.Partition) bool {
		if g.ownedByOther(m, p) {
			next.State = grouprecord.UnreleasedPartitions
			return false
		}
		return true
	})
	return next
}

// withoutUnsubscribed takes the topics from m that it no longer subscribes to, without waiting for a new target.
func (g *Group) withoutUnsubscribed(m *member, o owned) grouprecord.Current {
	next := m.current
	keep := g.subscribedPart(m, next.Assigned)
	if keep.Equal(next.Assigned) {
		return next
	}
	if revoke := next.Pending.Union(next.Assigned.Subtract(keep)); o.mayInclude(revoke) {
		next.State, next.Pending = grouprecord.UnrevokedPartitions, revoke
	}
	next.Assigned, next.PreviousEpoch = keep, next.Epoch
	return next
}

func (g *Group) ownedByOther(m *member, p assignor.Partition) bool {
	return !m.current.Assigned.Has(p) && g.owners[p] > 0 && !m.current.Pending.Has(p)
}

// assignmentEpochs returns the epoch since which the member has had each partition of next without a break (KIP-1251).
func assignmentEpochs(old, next *grouprecord.Current) map[assignor.Partition]int32 {
	epochs := make(map[assignor.Partition]int32, next.Assigned.Count()+next.Pending.Count())
	for p := range next.Assigned.All() {
		epochs[p] = next.Epoch
		if old.Assigned.Has(p) {
			epochs[p] = old.AssignmentEpoch(p)
		}
	}
	for p := range next.Pending.All() {
		epochs[p] = old.AssignmentEpoch(p)
	}
	return epochs
}

// allAssignedAt returns assignment epochs that are the same for all partitions.
func allAssignedAt(a assignor.Assignment, epoch int32) map[assignor.Partition]int32 {
	epochs := make(map[assignor.Partition]int32, a.Count())
	for p := range a.All() {
		epochs[p] = epoch
	}
	return epochs
}
