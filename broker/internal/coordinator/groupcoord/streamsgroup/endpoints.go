package streamsgroup

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/task"
)

type (
	endpointPartitions = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint
	activePartitions   = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition
	standbyPartitions  = kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition
)

// endpoints tells each member where the state of every partition is, for interactive queries.
type endpoints struct {
	epoch   int32
	members []*member            // those with an endpoint, sorted by id
	list    []endpointPartitions // shared by responses; nil if it must be built
}

// index adds m if n is 1, and removes it if n is -1.
func (e *endpoints) index(m *member, n int) {
	if m.info.UserEndpoint == nil {
		return
	}
	e.list, m.served = nil, nil
	i, _ := slices.BinarySearchFunc(e.members, m, func(a, b *member) int { return cmp.Compare(a.id, b.id) })
	if n > 0 {
		e.members = slices.Insert(e.members, i, m)
	} else {
		e.members = slices.Delete(e.members, i, i+1)
	}
}

func (e *endpoints) topicsChanged() {
	e.list = nil
	for _, m := range e.members {
		m.served = nil
	}
}

// tellEndpoints adds the endpoints to a response unless the member has those of the current epoch.
func (g *Group) tellEndpoints(m *member, known int32, resp *kmsg.StreamsGroupHeartbeatResponse) {
	e := &g.endpoints
	// The epoch is not stored, so one from before the load can be equal by chance.
	if known != e.epoch || m.loaded && len(e.members) > 0 {
		resp.PartitionsByUserEndpoint = g.endpointList()
	}
	m.loaded = false
	if !g.exists { // in Kafka, the join that creates a group leaves the epoch at 0
		e.epoch = 0
	}
	resp.EndpointInformationEpoch = e.epoch
}

func (g *Group) endpointList() []endpointPartitions {
	e := &g.endpoints
	if e.list == nil {
		e.list = make([]endpointPartitions, len(e.members))
		for i, m := range e.members {
			if m.served == nil {
				m.served = g.servedBy(m)
			}
			e.list[i] = *m.served
		}
	}
	return e.list
}

func (g *Group) servedBy(m *member) *endpointPartitions {
	tasks := m.current.Assigned
	served := &endpointPartitions{ActivePartitions: g.inputPartitions(tasks.Active)}
	served.UserEndpoint.Host, served.UserEndpoint.Port = m.info.UserEndpoint.Host, m.info.UserEndpoint.Port
	for _, p := range g.inputPartitions(tasks.Standby.Union(tasks.Warmup)) {
		served.StandbyPartitions = append(served.StandbyPartitions, standbyPartitions(p))
	}
	return served
}

// inputPartitions returns the partitions that tasks read. A topic can have fewer than its subtopology has tasks.
func (g *Group) inputPartitions(tasks task.Set) (list []activePartitions) {
	for _, t := range tasks {
		for _, topic := range g.inputs[t.Subtopology] {
			if n, _ := slices.BinarySearch(t.Partitions, g.metadata.partitions(topic)); n > 0 {
				list = append(list, activePartitions{Topic: topic, Partitions: t.Partitions[:n]})
			}
		}
	}
	return list
}
