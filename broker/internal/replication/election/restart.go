package election

import (
	"slices"

	"gregor/broker/internal/core/controller"
)

// Evidence is what a broker that has just started can tell about one of its replicas.
type Evidence int8

// The values of Evidence.
const (
	// Current means that the log is as the broker's latest run left it at a clean stop.
	Current Evidence = iota
	// Unproven means that nothing is known to be missing. That is so after a crash, but also after the restore of a
	// snapshot of the running broker.
	Unproven
	// Outdated means that the log is from an earlier run than the latest.
	Outdated
	// Lost means that the log lacks committed records, or cannot be opened.
	Lost
)

// Restarted returns the state that a partition must have before a restarted broker registers, and whether that is a
// change. Each change raises the leader epoch, because brokers ignore a decision that does not.
//
// A replica that is not Current cannot lead on its own word. One that is Unproven stays electable but is marked as
// unverified, unless there is no other to compare it with. The others stop being electable, except for the last: the
// caller keeps it offline if it is Lost, and the mark makes it wait for an unclean election if it is Outdated.
func Restarted(p controller.Partition, id int32, e Evidence, registered []int32) (controller.Partition, bool) {
	if !Electable(p, id) && p.Leader != id {
		return p, false
	}
	next := p
	switch alone := len(members(p)) == 1; {
	case e == Lost, e == Outdated && !alone:
		next, _ = LostRecords(p, id)
	case e == Outdated, e == Unproven && !alone:
		next.Unverified = union(p.Unverified, []int32{id})
	}
	if next.Leader == id {
		next.Leader = successor(next, id, registered)
	}
	// A leader gets a new epoch in any case. Followers may have records that it had not synced, and it must not write
	// others under the same epoch.
	if p.Leader != id && Electable(next, id) && len(next.Unverified) == len(p.Unverified) {
		return p, false
	}
	next.LeaderEpoch = p.LeaderEpoch + 1
	return next, true
}

// successor returns who leads after a restart of the leader. A member of the ISR that has kept running takes over, as
// it would under a controller that had seen the leader gone.
func successor(p controller.Partition, leader int32, registered []int32) int32 {
	verified := without(p.ISR, p.Unverified)
	if others := within(without(verified, []int32{leader}), registered); len(others) > 0 {
		return others[0]
	}
	if slices.Contains(verified, leader) {
		return leader
	}
	return NoLeader
}
