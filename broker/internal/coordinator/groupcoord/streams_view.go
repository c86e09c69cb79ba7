package groupcoord

import (
	"maps"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/streamsgroup"
)

// StreamsView is what a streams group has beyond the other kinds.
type StreamsView struct {
	streamsgroup.Snapshot
	// CreationError says why the last attempt to create the internal topics failed, if it did.
	CreationError string
}

// Streams returns nil unless the group is a streams group with a topology.
func (v View) Streams() *StreamsView {
	g := v.m.streams()
	if g == nil || g.Topology() == nil {
		return nil
	}
	return &StreamsView{g.Snapshot(), g.creation.problem()}
}

// streamsMembers gives each member the partitions that its active tasks read.
func streamsMembers(g *streamsgroup.Group) (members []Member, assignor string) {
	for who, partitions := range g.ActivePartitions {
		m := Member{ID: who.ID, InstanceID: who.InstanceID, ClientID: who.ClientID, Host: who.Host}
		for _, topic := range slices.Sorted(maps.Keys(partitions)) {
			m.Assignment = append(m.Assignment, Assigned{topic, partitions[topic]})
		}
		members = append(members, m)
	}
	return members, "sticky"
}
