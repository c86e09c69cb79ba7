package election

import (
	"maps"
	"slices"

	"gregor/broker/controller"
)

// suspectCutLeader returns conditions in which the status of the leader takes the reports of other brokers into account.
func (c Conditions) suspectCutLeader(p controller.Partition) Conditions {
	if len(c.Unreached) == 0 {
		return c
	}
	next := c.status(p, p.Leader)
	switch {
	case next == Silent && (c.majorityMisses(p.Leader) || c.missesMajority(p.Leader)):
		next = Down // the fault is not in the controller's own network
	case next == Healthy && c.lostItsFollowers(p):
		next = Silent
	default:
		return c
	}
	c.Brokers = maps.Clone(c.Brokers)
	c.Brokers[p.Leader] = next
	return c
}

// majorityMisses reports whether most brokers cannot reach one that is silent to the controller.
func (c Conditions) majorityMisses(id int32) bool {
	witnesses := 1
	for reporter, missed := range c.Unreached {
		if c.Brokers[reporter] == Healthy && slices.Contains(missed, id) {
			witnesses++
		}
	}
	return witnesses > len(c.Brokers)/2
}

// missesMajority reports whether a broker says itself that it cannot reach most of the brokers, though they are healthy.
func (c Conditions) missesMajority(id int32) bool {
	return len(filter(c.Unreached[id], func(other int32) bool { return c.Brokers[other] == Healthy })) > len(c.Brokers)/2
}

// lostItsFollowers reports whether the leader reaches too few followers to remove the others quickly, while these are
// enough by themselves and reach each other. The successor is then not in the same position, so it stays.
func (c Conditions) lostItsFollowers(p controller.Partition) bool {
	if len(c.Unreached[p.Leader]) == 0 {
		return false
	}
	enough := max(2, c.MinISR)
	followers := without(c.healthy(p, p.ISR), append([]int32{p.Leader}, p.Unverified...))
	missesFollower := func(id int32) bool { return len(within(followers, c.Unreached[id])) > 0 }
	return 1+len(without(followers, c.Unreached[p.Leader])) < enough && len(followers) >= enough &&
		!slices.ContainsFunc(followers, missesFollower)
}
