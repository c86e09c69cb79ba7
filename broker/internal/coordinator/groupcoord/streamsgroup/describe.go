package streamsgroup

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

// State is the state of a group, by Kafka's name.
type State string

// The states of a group.
const (
	Dead        State = "Dead"        // it does not exist
	Empty       State = "Empty"       // it has no members
	NotReady    State = "NotReady"    // a topic is missing or has the wrong number of partitions
	Assigning   State = "Assigning"   // the targets are older than the group epoch
	Reconciling State = "Reconciling" // a member has not reached its target
	Stable      State = "Stable"
)

func (s State) String() string { return string(s) }

// State returns the group's state.
func (g *Group) State() State {
	switch {
	case !g.exists:
		return Dead
	case g.members.Len() == 0:
		return Empty
	case g.topology == nil || g.topology.Epoch != g.epoch.ValidatedTopologyEpoch:
		return NotReady
	case g.delay() != "":
		return Assigning
	case g.rebalancing():
		return Reconciling
	}
	return Stable
}

// Describe returns the group as StreamsGroupDescribe shows it. The partitions in it must not be changed.
func (g *Group) Describe() kmsg.StreamsGroupDescribeResponseGroup {
	out := kmsg.NewStreamsGroupDescribeResponseGroup()
	out.Group, out.State, out.AssignorName = g.id, g.State().String(), new("sticky")
	out.Epoch, out.AssignmentEpoch = g.epoch.Epoch, g.target.Epoch
	if g.topology != nil {
		out.Topology = g.describeTopology()
	}
	for _, m := range g.members.Sorted() {
		out.Members = append(out.Members, m.describe())
	}
	return out
}

func (m *member) describe() kmsg.StreamsGroupDescribeResponseGroupMember {
	d := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: m.id, MemberEpoch: m.current.Epoch, TopologyEpoch: m.info.TopologyEpoch,
		ProcessID: m.info.ProcessID, InstanceID: m.info.InstanceID, RackID: m.info.RackID,
		ClientID: m.info.ClientID, ClientHost: m.info.ClientHost,
		TaskOffsets: m.offsets.list(), TaskEndOffsets: m.endOffsets.list(),
		Assignment: describeTasks(m.current.Assigned), TargetAssignment: describeTasks(m.target),
	}
	if e := m.info.UserEndpoint; e != nil {
		d.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: e.Host, Port: e.Port}
	}
	for _, t := range m.info.ClientTags {
		tag := kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: t.Key, Value: t.Value}
		d.ClientTags = append(d.ClientTags, tag)
	}
	return d
}

func describeTasks(a task.Assignment) kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{
		ActiveTasks: taskList(a.Active), StandbyTasks: taskList(a.Standby), WarmupTasks: taskList(a.Warmup),
	}
}

func (g *Group) describeTopology() *kmsg.StreamsGroupDescribeResponseGroupTopology {
	type subtopology = kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology
	list := make([]subtopology, len(g.topology.Subtopologies))
	for i, s := range g.topology.Subtopologies {
		list[i] = subtopology{
			SubtopologyID:           s.ID,
			SourceTopics:            sortedSet(s.SourceTopics),
			RepartitionSinkTopics:   sortedSet(s.RepartitionSinkTopics),
			StateChangelogTopics:    g.describeTopics(s.StateChangelogTopics),
			RepartitionSourceTopics: g.describeTopics(s.RepartitionSourceTopics),
		}
	}
	slices.SortFunc(list, func(a, b subtopology) int { return cmp.Compare(a.SubtopologyID, b.SubtopologyID) })
	return &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: g.topology.Epoch, Subtopologies: list}
}

// describeTopics gives internal topics their partitions once all topics are ready, and until then what was requested.
func (g *Group) describeTopics(topics []topology.InternalTopic) (list []kmsg.TopicInfo) {
	for _, t := range topics {
		info := kmsg.TopicInfo{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}
		if g.metadata.ready() {
			info.NumPartitions = g.metadata.configured.Partitions[t.Name]
		}
		for _, c := range t.Configs {
			info.Configs = append(info.Configs, kmsg.TopicInfoConfig{Key: c.Key, Value: c.Value})
		}
		list = append(list, info)
	}
	slices.SortFunc(list, func(a, b kmsg.TopicInfo) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}
