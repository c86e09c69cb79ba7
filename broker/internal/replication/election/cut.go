package election

import (
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
)

// suspectCutLeader returns conditions in which the status of the leader takes the reports of other brokers into account.
func (c Conditions) suspectCutLeader(p controller.Partition) Conditions {
	if c.status(p, p.Leader) == Silent && c.cutOff(p.Leader) {
		c.Brokers = maps.Clone(c.Brokers)
		c.Brokers[p.Leader] = Down
	}
	return c
}

// cutOff reports whether other brokers confirm a broker's silence, which rules out the controller's own network.
func (c Conditions) cutOff(id int32) bool {
	return len(c.Unreached) > 0 && (c.majorityMisses(id) || c.missesMajority(id))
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
