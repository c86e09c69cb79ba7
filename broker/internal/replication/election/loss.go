package election

import (
	"slices"

	"gregor/broker/internal/core/controller"
)

// The decisions in this file are made by the replicas themselves, which know more about their logs than the controller.
// They need only the stored state, not the assignment, and report whether they have changed it.

// Electable reports whether a clean election may choose a replica. While it may, the replica must not give up its log.
func Electable(p controller.Partition, id int32) bool {
	return slices.Contains(p.ISR, id) || slices.Contains(p.ELR, id)
}

// LostRecords takes a replica that lacks committed records out of the ISR and the ELR. If it was the leader, the
// partition has none until the controller has compared the logs of the others. If it was the last member of the ISR,
// the ELR takes its place. Without an ELR it stays in the ISR, which is never empty, and must keep itself offline.
func LostRecords(p controller.Partition, id int32) (next controller.Partition, changed bool) {
	next = p
	if p.Leader == id {
		next.Leader = NoLeader
	}
	lost := []int32{id}
	next.ISR, next.ELR = without(p.ISR, lost), without(p.ELR, lost)
	if len(next.ISR) == 0 {
		next.ISR, next.ELR = next.ELR, nil
	}
	switch {
	case len(next.ISR) == 0:
		next.ISR = p.ISR
	case slices.Contains(p.ELR, id), slices.Equal(p.ISR, lost):
		next.LastKnownELR = union(p.LastKnownELR, lost)
	}
	if next.Leader == p.Leader && Electable(next, id) == Electable(p, id) {
		return p, false
	}
	next.Unverified = within(p.Unverified, members(next))
	if len(members(p)) > 1 && len(members(next)) == 1 {
		next.Unverified = nil // nobody is left to compare with
	}
	next.LeaderEpoch++
	return next, true
}

// Overrule replaces a leader that lacks committed records with a replica that has them. The others may have followed
// that leader, so none of them stays in the ISR or the ELR. It does not count as an unclean election: a replica that
// knows of still more committed records must not truncate them.
func Overrule(p controller.Partition, witness int32) (next controller.Partition, changed bool) {
	if p.Leader == witness {
		return p, false
	}
	p.Leader, p.ISR, p.ELR, p.LastKnownELR, p.Unverified = witness, []int32{witness}, nil, nil, nil
	p.Recovering = false
	p.LeaderEpoch++
	return p, true
}
