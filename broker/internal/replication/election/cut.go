package election

import (
	"maps"
	"slices"

	"gregor/broker/controller"
)

// suspectCutLeader returns conditions in which a healthy leader is silent if it reaches too few of its followers to
// remove the others quickly, while these are enough by themselves and reach each other. The successor is then not in
// the same position, so the leadership moves only once.
func (c Conditions) suspectCutLeader(p controller.Partition) Conditions {
	if len(c.Unreached[p.Leader]) == 0 || c.status(p, p.Leader) != Healthy {
		return c
	}
	enough := max(2, c.MinISR)
	followers := without(c.healthy(p, p.ISR), append([]int32{p.Leader}, p.Unverified...))
	missesFollower := func(id int32) bool { return len(within(followers, c.Unreached[id])) > 0 }
	if 1+len(without(followers, c.Unreached[p.Leader])) >= enough || len(followers) < enough ||
		slices.ContainsFunc(followers, missesFollower) {
		return c
	}
	c.Brokers = maps.Clone(c.Brokers)
	c.Brokers[p.Leader] = Silent
	return c
}
