package consumergroup

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
)

// State is the state of a group.
type State int8

// The states of a group.
const (
	Dead        State = iota // it does not exist
	Empty                    // it has no members
	Assigning                // the targets are older than the group epoch
	Reconciling              // a member has not reached its target
	Stable
)

// String returns Kafka's name of the state.
func (s State) String() string {
	return [...]string{"Dead", "Empty", "Assigning", "Reconciling", "Stable"}[s]
}

// State returns the group's state.
func (g *Group) State() State {
	switch {
	case !g.exists:
		return Dead
	case g.members.Len() == 0:
		return Empty
	case g.epoch.Epoch > g.target.Epoch:
		return Assigning
	case g.stable[g.target.Epoch] < g.members.Len():
		return Reconciling
	}
	return Stable
}

// The member types of ConsumerGroupDescribe.
const (
	classicMemberType  = 0
	consumerMemberType = 1
)

// Describe returns the group as ConsumerGroupDescribe shows it. The slices in its members must not be changed.
func (g *Group) Describe() kmsg.ConsumerGroupDescribeResponseGroup {
	out := kmsg.NewConsumerGroupDescribeResponseGroup()
	out.Group, out.State, out.AssignorName = g.id, g.State().String(), g.preferredAssignor()
	out.Epoch, out.AssignmentEpoch = g.epoch.Epoch, g.target.Epoch
	for _, m := range g.members.Sorted() {
		d := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID:             m.id,
			InstanceID:           m.info.InstanceID,
			RackID:               m.info.RackID,
			MemberEpoch:          m.current.Epoch,
			ClientID:             m.info.ClientID,
			ClientHost:           m.info.ClientHost,
			SubscribedTopics:     m.info.Topics,
			SubscribedTopicRegex: m.info.Regex,
			Assignment:           g.describeAssignment(m.partitions()),
			TargetAssignment:     g.describeAssignment(m.target),
			MemberType:           consumerMemberType,
		}
		if m.isClassic() {
			d.MemberType = classicMemberType
		}
		out.Members = append(out.Members, d)
	}
	return out
}

// describeAssignment names the topics of an assignment, and leaves out those that were deleted.
func (g *Group) describeAssignment(a assignor.Assignment) kmsg.Assignment {
	var out kmsg.Assignment
	for _, t := range a {
		if name, ok := g.env.TopicName(t.Topic); ok {
			topic := kmsg.AssignmentTopicPartition{TopicID: t.Topic, Topic: name, Partitions: t.Partitions}
			out.TopicPartitions = append(out.TopicPartitions, topic)
		}
	}
	return out
}
