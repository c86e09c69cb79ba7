package groupview

import (
	"slices"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/task"
)

// Tasks are the tasks of a member of a streams group, named as in the logs of Kafka Streams, such as 0_3.
type Tasks struct {
	Active  []string `json:"active"`
	Standby []string `json:"standby"`
	Warmup  []string `json:"warmup"`
}

// MaySeeTopology reports whether a user may describe all topics of a streams group, as StreamsGroupDescribe demands.
func MaySeeTopology(s *groupcoord.StreamsView, mayDescribe func(topic string) bool) bool {
	return !slices.ContainsFunc(s.Topology.NamedTopics(), func(topic string) bool { return !mayDescribe(topic) })
}

// addTasks completes the members of a streams group.
func (v *survey) addTasks(members []Member, s *groupcoord.StreamsView) {
	if s == nil || !MaySeeTopology(s, v.may) {
		return
	}
	for i := range members {
		m := s.Members[members[i].ID]
		members[i].ProcessID = m.ProcessID
		members[i].Tasks = &Tasks{taskNames(m.Tasks.Active), taskNames(m.Tasks.Standby), taskNames(m.Tasks.Warmup)}
	}
}

func taskNames(set task.Set) []string {
	names := make([]string, 0, set.Count())
	for id := range set.All() {
		names = append(names, id.String())
	}
	return names
}

// addTopology adds what a reset has to know about a streams group.
func (g *groupStatus) addTopology(s *groupcoord.StreamsView) {
	if s == nil {
		return
	}
	g.Repartitions = make(map[string]bool)
	for _, sub := range s.Topology.Subtopologies {
		g.Stateful = g.Stateful || len(sub.StateChangelogTopics) > 0
		for _, topic := range sub.RepartitionSourceTopics {
			if g.Offsets[topic.Name] != nil { // which has no hidden topic
				g.Repartitions[topic.Name] = true
			}
		}
	}
}
