package election

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkaerr"
)

// NotNeeded returns ELECTION_NOT_NEEDED with Kafka's message.
func NotNeeded() error {
	return kafkaerr.New(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
}

// Preferred makes the first replica of the assignment the leader, if it is healthy and in sync.
func Preferred(p controller.Partition, c Conditions) (controller.Partition, error) {
	preferred := p.Replicas[0]
	switch {
	case p.Leader == preferred:
		return p, NotNeeded()
	case c.status(p, preferred) != Healthy:
		return p, kafkaerr.New(kerr.PreferredLeaderNotAvailable,
			"The preferred leader cannot lead: %s. Try again when it is back and in sync.", c.describe(p, preferred))
	case !slices.Contains(p.ISR, preferred):
		return p, kafkaerr.New(kerr.PreferredLeaderNotAvailable,
			"The preferred leader, broker %d, is not in the ISR %v. Try again when it has caught up.", preferred, p.ISR)
	}
	p.Leader = preferred
	p.LeaderEpoch++
	return p, nil
}

// Unclean makes the first healthy replica the leader of a partition whose whole ISR is offline. Records that this
// replica lacks are lost.
func Unclean(p controller.Partition, c Conditions) (controller.Partition, error) {
	if c.fittest(p, p.ISR, Down) != NoLeader {
		return p, NotNeeded()
	}
	leader := c.fittest(p, p.Replicas, Healthy)
	if leader == NoLeader || p.LeaderEpoch < 0 {
		return p, kafkaerr.New(kerr.EligibleLeadersNotAvailable,
			"None of the replicas %v is available. Start one of these brokers and try again.", p.Replicas)
	}
	p.Leader, p.ISR, p.Recovering = leader, []int32{leader}, true
	p.LeaderEpoch++
	return p, nil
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
