package activecontroller

import (
	"slices"

	"gregor/broker/internal/replication/election"
	"gregor/internal/invariants"
)

// The functions in this file run only behind invariants.Enabled, before a decision is written. Other programs write the
// stored state too, so each rule is about the change and not about the state.

// assertChange checks what holds for every decision.
func (d *decision) assertChange() {
	before, next := &d.before, &d.Next
	newLeader := next.Leader != before.Leader
	switch {
	case next.LeaderEpoch < before.LeaderEpoch || (newLeader && next.LeaderEpoch == before.LeaderEpoch):
		d.fail("the leader epoch goes back, or has two leaders")
	case len(next.ISR) == 0 && len(before.ISR) > 0:
		d.fail("the ISR becomes empty")
	case newLeader && next.Leader != election.NoLeader && !slices.Contains(next.ISR, next.Leader):
		d.fail("the new leader is not in the ISR")
	}
}

// assertElection checks a decision of the controller itself. Only a leader knows which replicas have caught up, so
// the controller makes none electable, unless it records an unclean election.
func (d *decision) assertElection() {
	d.assertChange()
	if d.Next.UncleanEpoch > d.before.LeaderEpoch {
		return
	}
	for _, id := range slices.Concat(d.Next.ISR, d.Next.ELR) {
		if !election.Electable(d.before, id) {
			d.fail("a replica becomes electable without an unclean election")
		}
	}
}

func (d *decision) fail(rule string) {
	invariants.Failf("partition %s-%d: %s, from %+v to %+v for the reasons %q",
		d.Topic.Name, d.Number, rule, d.before, d.Next, d.reasons)
}
