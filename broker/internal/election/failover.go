package election

import (
	"fmt"
	"slices"

	"gregor/broker/controller"
)

// UncleanReason is the reason that Failover gives for an unclean election.
const UncleanReason = "no in-sync replica is available and unclean.leader.election.enable is set"

// Failover takes the leadership and the ISR away from replicas that are not healthy. It returns the reason for the
// change, or "" if there is none.
//
//   - An offline leader is replaced by the fittest member of the ISR. If all are offline, the partition has no leader
//     and keeps its ISR, so that the first to return can lead, unless an unclean election is allowed.
//   - Any other leader gives way only to a healthy member, so a suspicion never leaves a partition without a leader.
//   - Silent replicas are left alone unless at least two healthy members, and min.insync.replicas, remain. The fault
//     may be in the controller's own network.
func Failover(p controller.Partition, c Conditions) (next controller.Partition, reason string) {
	healthy := 0
	for _, id := range p.ISR {
		if c.status(p, id) == Healthy {
			healthy++
		}
	}
	if p.LeaderEpoch < 0 || healthy == len(p.ISR) && slices.Contains(p.ISR, p.Leader) {
		return p, ""
	}
	dropSilent := healthy >= max(2, c.MinISR)

	next = p
	next.LeaderEpoch++
	next.Leader = c.nextLeader(p, dropSilent)
	if next.Leader != NoLeader {
		next.ISR = c.nextISR(next, dropSilent)
	} else if c.Unclean {
		if unclean, err := Unclean(p, c); err == nil {
			return unclean, UncleanReason
		}
	}
	switch {
	case next.Leader != p.Leader && p.Leader == NoLeader:
		return next, fmt.Sprintf("broker %d is back", next.Leader)
	case next.Leader != p.Leader:
		return next, c.describe(p, p.Leader)
	case len(next.ISR) < len(p.ISR):
		return next, c.describe(p, without(p.ISR, next.ISR)[0])
	}
	return p, ""
}

func (c Conditions) nextLeader(p controller.Partition, dropSilent bool) int32 {
	status := c.status(p, p.Leader)
	if status == Offline || !slices.Contains(p.ISR, p.Leader) {
		return c.fittest(p, p.ISR, Down)
	}
	if status == Healthy || status == Silent && !dropSilent {
		return p.Leader
	}
	if successor := c.fittest(p, p.ISR, Healthy); successor != NoLeader {
		return successor
	}
	return p.Leader
}

// nextISR returns the members that stay under the leader of p. A suspected leader keeps its suspected followers,
// because nothing says that it will be the first of them to return.
func (c Conditions) nextISR(p controller.Partition, dropSilent bool) []int32 {
	leaderSuspected := c.status(p, p.Leader) <= Silent
	return filter(p.ISR, func(id int32) bool {
		status := c.status(p, id)
		return id == p.Leader || status == Healthy ||
			status == Silent && !dropSilent || status == Down && leaderSuspected
	})
}

// describe says what is wrong with a replica.
func (c Conditions) describe(p controller.Partition, id int32) string {
	if c.status(p, id) != c.Brokers[id] {
		return fmt.Sprintf("the replica on broker %d is offline", id)
	}
	return fmt.Sprintf("broker %d is %s", id, c.Brokers[id])
}
