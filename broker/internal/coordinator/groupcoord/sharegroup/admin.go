package sharegroup

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Offsets is the start offsets of some partitions of a topic.
type Offsets struct {
	Topic       *assignor.Topic
	ByPartition map[int32]int64
}

// CheckIdle returns nil if the group may be changed by AlterOffsets, DeleteOffsets or DeleteAllOffsets. Otherwise it
// returns NON_EMPTY_GROUP, or COORDINATOR_LOAD_IN_PROGRESS until the call in progress is done.
func (g *Group) CheckIdle() *kerr.Error {
	if len(g.members) > 0 {
		return kerr.NonEmptyGroup
	}
	return g.CheckNoCall()
}

// CheckNoCall is enough for AlterOffsets of a topic that is hidden from the members.
func (g *Group) CheckNoCall() *kerr.Error {
	if g.call != nil {
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

// AlterOffsets sets the start offsets of an idle group, with a call that is not repeated if it fails. The call has a
// new group epoch, which fences what the partitions' leaders still have in memory.
func (g *Group) AlterOffsets(at group.Instant, topics []Offsets) Effects {
	s := step{Instant: at}
	call := &Call{exclusive: true}
	for _, t := range topics {
		partitions := slices.Sorted(maps.Keys(t.ByPartition))
		if len(partitions) > 0 {
			g.listInitializing(&s, t.Topic, partitions)
		}
		for _, index := range partitions {
			p := assignor.Partition{Topic: t.Topic.ID, Index: index}
			call.Initialize = append(call.Initialize, Start{p, t.ByPartition[index]})
		}
	}
	if len(call.Initialize) > 0 {
		g.raiseEpoch(&s, grouphistory.Event{Kind: grouphistory.OffsetsAltered})
	}
	g.begin(&s, call)
	return g.finish(&s)
}

// DeleteOffsets deletes the state of some topics of an idle group. The call leaves out those that have none. If it
// fails, the group goes on trying.
func (g *Group) DeleteOffsets(at group.Instant, topics [][16]byte) Effects {
	s := step{Instant: at}
	call := &Call{exclusive: true}
	for _, id := range topics {
		if g.topics[id] != nil {
			g.addDeletion(&s, call, id)
		}
	}
	g.begin(&s, call)
	return g.finish(&s)
}

// DeleteAllOffsets is DeleteOffsets for all topics. It precedes the deletion of the group.
func (g *Group) DeleteAllOffsets(at group.Instant) Effects { return g.DeleteOffsets(at, g.topicIDs()) }

// Deletable reports whether the group's records may be removed, because it is idle and has no state.
func (g *Group) Deletable() bool { return g.CheckIdle() == nil && len(g.topics) == 0 }

// Describe returns the group as ShareGroupDescribe shows it, with its members sorted by id.
func (g *Group) Describe() kmsg.ShareGroupDescribeResponseGroup {
	out := kmsg.NewShareGroupDescribeResponseGroup()
	out.GroupID, out.GroupState, out.Assignor = g.id, g.State().String(), assignor.SimpleName
	out.GroupEpoch, out.AssignmentEpoch = g.epoch, g.targetEpoch.Epoch
	for _, m := range g.sortedMembers() {
		one := kmsg.NewShareGroupDescribeResponseGroupMember()
		one.MemberID, one.MemberEpoch, one.RackID = m.id, m.current.Epoch, m.info.RackID
		one.ClientID, one.ClientHost, one.SubscribedTopicNames = m.info.ClientID, m.info.ClientHost, m.info.Topics
		for _, assigned := range m.current.Assigned {
			if t := g.topics[assigned.Topic]; t != nil {
				topic := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
				topic.TopicID, topic.Topic, topic.Partitions = assigned.Topic, t.name, assigned.Partitions
				one.Assignment.TopicPartitions = append(one.Assignment.TopicPartitions, topic)
			}
		}
		out.Members = append(out.Members, one)
	}
	return out
}
