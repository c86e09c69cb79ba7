package election

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/kafkaerr"
)

func (c Conditions) disk(id int32) diskwatch.Level { return c.Disks[id].Level }

// unfit reports whether a broker's disks have a fault, or have just had one.
func (c Conditions) unfit(id int32) bool { return c.disk(id) >= diskwatch.Recovering }

// hasBetterDisk orders candidates of the same status. A slow disk is as good as any.
func (c Conditions) hasBetterDisk(id, other int32) bool {
	return c.unfit(other) && c.disk(id) < c.disk(other)
}

// storingSuccessor returns the member of the ISR that replaces a leader which cannot store records, or the leader. A
// slow or recovering disk does not qualify: if all disks share a fault, they show it and lose it at different moments.
func (c Conditions) storingSuccessor(p controller.Partition) int32 {
	if !c.Disks[p.Leader].Faulty() {
		return p.Leader
	}
	working := filter(p.ISR, func(id int32) bool { return c.Disks[id].Stores() })
	if successor := c.fittest(p, working, Healthy); successor != NoLeader {
		return successor
	}
	return p.Leader
}

// Stalled returns the members that an ISR should lose because they cannot store records. They stay unless the leader's
// disk works and min.insync.replicas others remain, because writes would not succeed without them either.
func (c Conditions) Stalled(p controller.Partition, isr []int32) []int32 {
	if len(c.Disks) == 0 || !c.Disks[p.Leader].Stores() || c.status(p, p.Leader) != Healthy {
		return nil
	}
	storing := filter(c.healthy(p, isr), func(id int32) bool {
		return c.disk(id) != diskwatch.Stalled && c.disk(id) != diskwatch.Slow && !slices.Contains(p.Unverified, id)
	})
	if len(storing) < min(c.MinISR, len(p.Replicas)-len(p.Adding)) {
		return nil
	}
	return filter(isr, func(id int32) bool { return c.disk(id) == diskwatch.Stalled })
}

// Lagging reports whether a broker should lead nothing because its disk is far slower or less steady than others.
func (c Conditions) Lagging(id int32) bool { return c.Disks[id].Cause == diskwatch.Lagging }

// AvoidSlowDisk replaces a leader that is Lagging. The leader works, so this is a planned move. It stays in the ISR, and
// its successor decides whether enough others remain to remove it.
func AvoidSlowDisk(p controller.Partition, c Conditions) (controller.Partition, error) {
	if !c.Lagging(p.Leader) {
		return p, NotNeeded()
	}
	candidates := filter(p.ISR, func(id int32) bool {
		return c.disk(id) == diskwatch.Working && len(c.cutFrom(id)) == 0
	})
	successor := c.fittest(p, candidates, Healthy)
	if successor == NoLeader {
		return p, kafkaerr.New(kerr.EligibleLeadersNotAvailable,
			"Broker %d stays the leader, because no other member of the ISR %v is fit. Repair its disk.", p.Leader, p.ISR)
	}
	p.Leader = successor
	p.LeaderEpoch++
	return c.ChangeISR(p, p.ISR), nil
}

func (c Conditions) describeDisk(id int32) string {
	if r := c.Disks[id]; r.Faulty() {
		return fmt.Sprintf("broker %d cannot store records, because %v", id, r.Cause)
	}
	if c.Lagging(id) {
		return fmt.Sprintf("broker %d has a slow disk", id)
	}
	return fmt.Sprintf("broker %d is recovering from a fault of its disk", id)
}
