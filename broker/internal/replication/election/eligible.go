package election

import (
	"slices"

	"gregor/broker/internal/core/controller"
)

// Capability is what a broker registers if it does its part for the ELR (KIP-966). As a leader it commits nothing while
// a replica outside the ISR is eligible. As a replica it gives up its eligibility when it has lost records. As the
// controller it records unclean elections.
const Capability = "elr"

// members returns the ISR and the ELR.
func members(p controller.Partition) []int32 { return slices.Concat(p.ISR, p.ELR) }

// ChangeISR returns p with another ISR, and with the ELR that follows from it. The leader epoch stays. Of the
// conditions it needs only MinISR and Legacy.
//
// While the ISR is smaller than min.insync.replicas nothing is committed, so those that leave it stay eligible. The
// leader may have another value of that setting; it then empties the ELR itself before it commits.
func (c Conditions) ChangeISR(p controller.Partition, isr []int32) controller.Partition {
	next := p
	next.ISR, next.ELR, next.LastKnownELR = isr, nil, nil
	if len(isr) < min(c.MinISR, len(p.Replicas)-len(p.Adding)) || p.Leader == NoLeader {
		outside := without(p.Replicas, isr)
		next.LastKnownELR = within(outside, p.LastKnownELR)
		if !slices.Contains(c.Legacy, p.Leader) {
			next.ELR = without(within(outside, members(p)), c.Legacy)
		}
	}
	joined := without(isr, p.ISR)
	next.Unverified = filter(p.Unverified, func(id int32) bool {
		return id != p.Leader && Electable(next, id) && !slices.Contains(joined, id)
	})
	if len(next.ISR)+len(next.ELR) == 1 && len(p.ELR) > 0 {
		next.Unverified = nil // nobody is left to compare with
	}
	return next
}

// Disqualify takes replicas out of the ELR. The leader epoch stays.
func Disqualify(p controller.Partition, ids []int32) controller.Partition {
	removed := within(p.ELR, ids)
	p.ELR, p.Unverified = without(p.ELR, removed), without(p.Unverified, removed)
	if len(p.ISR)+len(p.ELR) == 1 && len(removed) > 0 {
		p.Unverified = nil // nobody is left to compare with
	}
	return p
}
