package election

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// NotNeeded returns ELECTION_NOT_NEEDED with Kafka's message.
func NotNeeded() error {
	return kafkaerr.New(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
}

// Preferred makes the first replica of the assignment the leader, if it is healthy, in sync and not Sidelined.
func Preferred(p controller.Partition, c Conditions) (controller.Partition, error) {
	preferred := p.Replicas[0]
	switch {
	case p.Leader == preferred:
		return p, NotNeeded()
	case c.status(p, preferred) != Healthy || c.unfit(preferred):
		return p, kafkaerr.New(kerr.PreferredLeaderNotAvailable,
			"The preferred leader cannot lead: %s. Try again when it is back and in sync.", c.describe(p, preferred))
	case c.Sidelined(preferred):
		return p, kafkaerr.New(kerr.PreferredLeaderNotAvailable,
			"The preferred leader, broker %d, has no contact with the brokers %v. Repair the network and try again.",
			preferred, slices.Sorted(slices.Values(c.cutFrom(preferred))))
	case !slices.Contains(p.ISR, preferred) || slices.Contains(p.Unverified, preferred):
		return p, kafkaerr.New(kerr.PreferredLeaderNotAvailable,
			"The preferred leader, broker %d, is not in the ISR %v. Try again when it has caught up.", preferred, p.ISR)
	}
	p.Leader = preferred
	p.LeaderEpoch++
	return c.ChangeISR(p, p.ISR), nil
}

// Unclean gives a leader to a partition that has none available in its ISR. Unless a clean election is possible after
// all, the healthy replica with the best log leads, and the records that it lacks are lost.
func Unclean(p controller.Partition, c Conditions) (controller.Partition, error) {
	return UncleanTo(NoLeader)(p, c)
}

// UncleanTo returns Unclean with the leader that an operator has chosen. NoLeader leaves the choice to the logs.
func UncleanTo(chosen int32) func(controller.Partition, Conditions) (controller.Partition, error) {
	return func(p controller.Partition, c Conditions) (controller.Partition, error) {
		if p.Leader != NoLeader && c.fittest(p, p.ISR, Down) != NoLeader {
			return p, NotNeeded()
		}
		healthy := c.healthy(p, p.Replicas)
		switch clean := c.cleanLeader(p); {
		case clean != NoLeader && (chosen == NoLeader || chosen == clean):
			return c.electCleanly(p, clean), nil
		case len(healthy) == 0 || p.LeaderEpoch < 0:
			return p, kafkaerr.New(kerr.EligibleLeadersNotAvailable,
				"None of the replicas %v is available. Start one of these brokers and try again.", p.Replicas)
		case chosen == NoLeader:
			p.Leader = BestLog(c.withoutEmptyNewcomers(p, healthy), c.Logs)
		case slices.Contains(healthy, chosen):
			p.Leader = chosen
		default:
			return p, kafkaerr.New(kerr.EligibleLeadersNotAvailable,
				"Broker %d has no available replica of the partition. Choose one of the brokers %v.", chosen, healthy)
		}
		p.LeaderEpoch++
		p.ISR, p.Recovering, p.UncleanEpoch = []int32{p.Leader}, true, p.LeaderEpoch
		p.ELR, p.LastKnownELR, p.Unverified = nil, nil, nil
		return p, nil
	}
}

// withoutEmptyNewcomers leaves out the candidates that a reassignment adds and that are not known to have records,
// unless no other would remain.
func (c Conditions) withoutEmptyNewcomers(p controller.Partition, candidates []int32) []int32 {
	empty := filter(p.Adding, func(id int32) bool { return c.Logs[id].Offset == 0 || c.Logs[id].Epoch == -1 })
	if others := without(candidates, empty); len(others) > 0 {
		return others
	}
	return candidates
}

// Balance counts, for each broker, the partitions that it should lead. The zero value is ready to use.
type Balance struct {
	preferred, notLed map[int32]int
}

// Add counts a partition.
func (b *Balance) Add(p controller.Partition) {
	if b.preferred == nil {
		b.preferred, b.notLed = map[int32]int{}, map[int32]int{}
	}
	b.preferred[p.Replicas[0]]++
	if p.Leader != p.Replicas[0] {
		b.notLed[p.Replicas[0]]++
	}
}

// Exceeds reports whether a broker does not lead more than a percentage of the partitions that it should.
func (b *Balance) Exceeds(broker int32, percentage int) bool {
	return 100*b.notLed[broker] > percentage*b.preferred[broker]
}
