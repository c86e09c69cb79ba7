package election

import (
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
)

// UncleanReason is the reason that Failover gives for an unclean election.
const UncleanReason = "no in-sync replica is available and unclean.leader.election.enable is set"

// Failover takes the leadership and the ISR away from replicas that are not healthy. It returns the reason for the
// change, or "" if there is none.
//
//   - An offline leader is replaced by the fittest member of the ISR. If all are offline, the partition has no leader
//     and keeps its ISR and ELR.
//   - A partition without a leader gets the member of the ISR or ELR with the best log. If there is none, the
//     election is unclean, provided that this is allowed.
//   - A leader that cannot commit counts as offline if a member of the ISR or ELR could.
//   - Any other leader gives way only to a healthy member of the ISR.
//   - Silent replicas are left alone unless min.insync.replicas healthy members remain. One is not enough while the
//     fault may be in the controller's own network.
//   - A leader that cannot store records gives way to a member whose disks work, and see Conditions.Stalled.
func Failover(p controller.Partition, c Conditions) (next controller.Partition, reason string) {
	if p.LeaderEpoch < 0 {
		return p, ""
	}
	observed := c.suspectCutLeader(p)
	next, c = p, observed.withoutStranded(p)
	if p.Leader != NoLeader {
		next.Leader = c.nextLeader(p, c.dropsSilent(p))
	}
	if next.Leader != NoLeader {
		next = c.ChangeISR(next, c.nextISR(next, c.dropsSilent(p)))
	} else if elected, reason := c.fillVacancy(p); reason != "" {
		return elected, reason
	} else {
		next = c.ChangeISR(next, p.ISR)
	}
	next.LeaderEpoch++
	switch {
	case next.Leader != p.Leader:
		return next, observed.describe(p, p.Leader)
	case len(next.ISR) < len(p.ISR):
		return next, observed.describe(p, without(p.ISR, next.ISR)[0])
	case len(next.ELR) < len(p.ELR):
		return next, fmt.Sprintf("brokers %v are no longer eligible to lead", without(p.ELR, next.ELR))
	}
	return p, ""
}

// fillVacancy elects a leader for a partition that has none, or loses it without a successor in the ISR. The reason is
// "" if it cannot.
func (c Conditions) fillVacancy(p controller.Partition) (next controller.Partition, reason string) {
	if c.Comparing {
		return p, ""
	}
	switch leader := c.cleanLeader(p); {
	case slices.Contains(p.ELR, leader):
		return c.electCleanly(p, leader), fmt.Sprintf("broker %d is an eligible leader replica", leader)
	case leader != NoLeader:
		return c.electCleanly(p, leader), fmt.Sprintf("broker %d is back", leader)
	case c.MayElectUncleanly(p):
		if unclean, err := Unclean(p, c); err == nil {
			return unclean, UncleanReason
		}
	}
	return p, ""
}

// MayElectUncleanly reports whether the controller may hold an unclean election by itself. The replicas that a
// reassignment adds do not make one possible: an empty one would lead, the reassignment would be complete, and the only
// copy would be deleted when its broker returns.
func (c Conditions) MayElectUncleanly(p controller.Partition) bool {
	return c.Unclean && len(c.healthy(p, without(p.Replicas, p.Adding))) > 0
}

func (c Conditions) dropsSilent(p controller.Partition) bool {
	healthy := 0
	for _, id := range p.ISR {
		if c.status(p, id) == Healthy && !slices.Contains(p.Unverified, id) {
			healthy++
		}
	}
	doubtful := func(id int32) bool { return c.status(p, id) == Silent && !c.cutOff(id) }
	return healthy >= max(2, c.MinISR) || healthy >= max(1, c.MinISR) && !slices.ContainsFunc(p.ISR, doubtful)
}

func (c Conditions) nextLeader(p controller.Partition, dropSilent bool) int32 {
	status := c.status(p, p.Leader)
	if status == Offline || !slices.Contains(p.ISR, p.Leader) {
		return c.fittest(p, p.ISR, Down)
	}
	if status == Healthy {
		return c.storingSuccessor(p)
	}
	if status == Silent && !dropSilent {
		return p.Leader
	}
	if successor := c.fittest(p, p.ISR, Healthy); successor != NoLeader {
		return successor
	}
	return p.Leader
}

// nextISR returns the members that stay under the leader of p. A suspected leader keeps its suspected followers,
// because nothing says that it will be the first of them to return. Unverified members leave under a healthy leader,
// and are verified by joining again.
func (c Conditions) nextISR(p controller.Partition, dropSilent bool) []int32 {
	leaderSuspected := c.status(p, p.Leader) <= Silent
	return filter(without(p.ISR, c.Stalled(p, p.ISR)), func(id int32) bool {
		status := c.status(p, id)
		if id != p.Leader && slices.Contains(p.Unverified, id) && c.status(p, p.Leader) == Healthy {
			return false
		}
		return id == p.Leader || status == Healthy ||
			status == Silent && !dropSilent || status == Down && leaderSuspected
	})
}

// describe says what is wrong with a replica.
func (c Conditions) describe(p controller.Partition, id int32) string {
	if c.status(p, id) != c.Brokers[id] {
		return fmt.Sprintf("the replica on broker %d is offline", id)
	}
	if c.Brokers[id] == Healthy && slices.Contains(p.Unverified, id) {
		return fmt.Sprintf("the log of broker %d may not be current", id)
	}
	if c.Brokers[id] == Healthy && c.unfit(id) {
		return c.describeDisk(id)
	}
	if c.Brokers[id] == Healthy && c.stranded(p, id) {
		return fmt.Sprintf("broker %d reaches too few of the other replicas", id)
	}
	return fmt.Sprintf("broker %d is %s", id, c.Brokers[id])
}
