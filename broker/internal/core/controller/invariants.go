package controller

import (
	"slices"

	"gregor/internal/invariants"
)

// The functions in this file run only behind invariants.Enabled, before a state is written. Other programs write the
// stored state too, so each rule is about a new partition or a change, and not about what has been loaded.

// assertNew checks the first state of a partition. It has no leader only if none of its replicas is registered.
func (p *Partition) assertNew(topic string, n int) {
	distinct := slices.Compact(slices.Sorted(slices.Values(p.Replicas)))
	var rule string
	switch {
	case len(p.Replicas) == 0 || len(distinct) < len(p.Replicas):
		rule = "it has no replica, or two on one broker"
	case !isSubset(p.ISR, p.Replicas):
		rule = "the ISR is not a subset of the replicas"
	case (p.Leader >= 0 || len(p.ISR) > 0) && !slices.Contains(p.ISR, p.Leader):
		rule = "the leader is not in the ISR"
	default:
		return
	}
	invariants.Failf("the new partition %s-%d: %s: %+v", topic, n, rule, *p)
}

// assertElection checks a result of ElectLeaders, which never elects uncleanly.
func (t *Topic) assertElection(n int, next *Partition) {
	before := &t.Partitions[n]
	newLeader := next.Leader >= 0 && next.Leader != before.Leader
	switch {
	case next.LeaderEpoch != before.LeaderEpoch+1:
		t.failChange(n, next, "an election does not begin the next leader epoch")
	case !isSubset(next.ISR, before.ISR):
		t.failChange(n, next, "an election adds a replica to the ISR")
	case newLeader && (!slices.Contains(next.ISR, next.Leader) || !slices.Contains(next.Replicas, next.Leader)):
		t.failChange(n, next, "the new leader is not an in-sync replica")
	case next.Leader < 0 && len(next.ISR) < len(before.ISR):
		t.failChange(n, next, "a partition without a leader loses a replica that could lead it")
	}
}

// assertEpoch checks that a leader epoch neither goes back nor has two leaders, since replicas truncate by it.
func (t *Topic) assertEpoch(n int, next *Partition) {
	before := &t.Partitions[n]
	if next.LeaderEpoch < before.LeaderEpoch || (next.LeaderEpoch == before.LeaderEpoch && next.Leader != before.Leader) {
		t.failChange(n, next, "the leader epoch goes back, or has two leaders")
	}
}

func (t *Topic) failChange(n int, next *Partition, rule string) {
	invariants.Failf("partition %s-%d: %s, from %+v to %+v", t.Name, n, rule, t.Partitions[n], *next)
}

func isSubset(ids, of []int32) bool {
	return !slices.ContainsFunc(ids, func(id int32) bool { return !slices.Contains(of, id) })
}
