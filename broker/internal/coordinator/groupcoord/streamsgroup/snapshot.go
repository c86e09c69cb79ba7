package streamsgroup

import (
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

// Snapshot is a group as the console and explanations show it. It may be kept, but not changed.
type Snapshot struct {
	Topology *topology.Topology
	// Unready says what is wrong with the topics, or is nil. An application may stop over that, so an empty group has it too.
	Unready      *topology.Status
	ShuttingDown bool
	// Members has the tasks that each member has now, rather than its target.
	Members map[string]task.Member
}

// Snapshot returns the present of a group that has a topology.
func (g *Group) Snapshot() Snapshot {
	s := Snapshot{Topology: g.topology, ShuttingDown: g.shutdown != "", Members: make(map[string]task.Member)}
	// The group's own metadata is only as recent as its last heartbeat.
	s.Unready = g.topology.Configure(g.currentPartitions).Status
	for id, m := range g.members.ByID {
		one := m.assignorInput()
		one.Tasks = byRole(m.current.Assigned, m.current.Pending, task.Set.Union)
		s.Members[id] = one
	}
	return s
}

func (g *Group) currentPartitions(topic string) int32 { return valueOf(g.env.Topic(topic)).Partitions }

// ActivePartitions yields each member with the partitions that it reads, by topic, including those it has to give up.
func (g *Group) ActivePartitions(yield func(grouphistory.Member, map[string][]int32) bool) {
	for _, m := range g.members.Sorted() {
		byTopic := make(map[string][]int32)
		for _, t := range m.current.Assigned.Active.Union(m.current.Pending.Active) {
			for _, topic := range g.inputs[t.Subtopology] {
				n, _ := slices.BinarySearch(t.Partitions, g.currentPartitions(topic))
				byTopic[topic] = t.Partitions[:n]
			}
		}
		if !yield(m.Identity(), byTopic) {
			return
		}
	}
}
