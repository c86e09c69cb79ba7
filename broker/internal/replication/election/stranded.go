package election

import (
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/diskwatch"
)

// A broker can stay registered although it cannot commit records, because its disk hangs or its followers do not reach
// it. Such a replica is stranded. It must not keep or get the leadership while an electable replica could commit.

// stranded reports whether a replica could not commit records as the leader.
func (c Conditions) stranded(p controller.Partition, id int32) bool {
	status := c.status(p, id)
	if status <= Down || status == Silent && c.cutOff(id) || c.disk(id) == diskwatch.Stalled {
		return true
	}
	if len(c.Unreached) == 0 {
		return false
	}
	others := without(c.healthy(p, p.Replicas), []int32{id})
	reached := filter(others, func(other int32) bool { return !c.cut(id, other) })
	return len(reached) < len(others) && 1+len(reached) < c.replicasToCommit(p)
}

// canTakeOver reports whether a replica is known to be able to commit, once its followers have caught up.
func (c Conditions) canTakeOver(p controller.Partition, id int32) bool {
	team := filter(c.healthy(p, p.Replicas), func(other int32) bool { return c.Disks[other].Stores() && !c.cut(id, other) })
	return slices.Contains(team, id) && len(team) >= c.replicasToCommit(p)
}

// replicasToCommit is at least two, because a leader does not quickly remove its last follower.
func (c Conditions) replicasToCommit(p controller.Partition) int {
	return max(2, min(c.MinISR, len(p.Replicas)-len(p.Adding)))
}

// MustGiveWay reports whether the partition has no leader that can commit, although one of the candidates could.
func (c Conditions) MustGiveWay(p controller.Partition, candidates []int32) bool {
	return c.stranded(p, p.Leader) && slices.ContainsFunc(candidates, func(id int32) bool { return c.canTakeOver(p, id) })
}

// withoutStranded returns conditions in which stranded replicas count as offline, if the partition is better off so.
func (c Conditions) withoutStranded(p controller.Partition) Conditions {
	if c.MustGiveWay(p, p.ISR) || c.MustGiveWay(p, without(p.ELR, c.Legacy)) {
		suspects := filter(members(p), func(id int32) bool { return c.status(p, id) != Offline && c.stranded(p, id) })
		c.Offline = union(c.Offline, suspects)
		c.Unclean = c.Unclean && suspects == nil // a suspicion must not cost committed records
	}
	return c
}
