package election

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// apart reports whether two brokers are healthy to the controller, but one of them cannot reach the other.
func (c Conditions) apart(a, b int32) bool {
	return c.cut(a, b) && c.Brokers[a] == Healthy && c.Brokers[b] == Healthy
}

// cut reports whether one of two brokers says that it cannot reach the other.
func (c Conditions) cut(a, b int32) bool {
	return slices.Contains(c.Unreached[a], b) || slices.Contains(c.Unreached[b], a)
}

// cutFrom returns the brokers that a broker is apart from.
func (c Conditions) cutFrom(id int32) (others []int32) {
	if len(c.Unreached) == 0 {
		return nil
	}
	for other := range c.Brokers {
		if c.apart(id, other) {
			others = append(others, other)
		}
	}
	return others
}

// Sidelined reports whether a broker should lead nothing because of a cut link. Transactions and share groups need
// their coordinators, which are leaders too, to reach the leaders of all their partitions. So one end of each cut link
// gives way: the one with more cut links, or else the one with the greater id. The choice does not depend on who leads,
// so no move changes it.
func (c Conditions) Sidelined(id int32) bool {
	others := c.cutFrom(id)
	return slices.ContainsFunc(others, func(other int32) bool {
		return cmp.Or(cmp.Compare(len(others), len(c.cutFrom(other))), cmp.Compare(id, other)) > 0
	})
}

// AvoidCutLink replaces a leader that is Sidelined. The leader works, so this is a planned move: it must be able to
// commit what it has acknowledged, and so must its successor. One that reaches all replicas comes first.
func AvoidCutLink(p controller.Partition, c Conditions) (controller.Partition, error) {
	if !c.Sidelined(p.Leader) {
		return p, NotNeeded()
	}
	members := without(c.healthy(p, p.ISR), p.Unverified)
	commits := func(id int32) bool { return len(without(members, c.cutFrom(id))) >= max(2, c.MinISR) }
	candidates := filter(members, func(id int32) bool { return commits(id) && !c.unfit(id) && !c.Sidelined(id) })
	if len(candidates) == 0 || !commits(p.Leader) {
		return p, kafkaerr.New(kerr.EligibleLeadersNotAvailable,
			"Broker %d stays the leader, because too few of the ISR %v reach each other. Repair the network.",
			p.Leader, p.ISR)
	}
	reachesAll := func(id int32) bool { return len(within(p.Replicas, c.cutFrom(id))) == 0 }
	if best := filter(candidates, reachesAll); best != nil {
		candidates = best
	}
	p.Leader = c.fittest(p, candidates, Healthy)
	p.LeaderEpoch++
	return c.ChangeISR(p, p.ISR), nil
}
