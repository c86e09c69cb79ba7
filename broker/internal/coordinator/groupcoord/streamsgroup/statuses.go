package streamsgroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

// The status codes of a heartbeat response, besides those of package topology.
const (
	StaleTopology       int8 = 0
	ShutdownApplication int8 = 4
	AssignmentDelayed   int8 = 5
	MissingClientTags   int8 = 6 // from version 1
)

// Statuses returns what all members are told about why the application does not run.
func (g *Group) Statuses() (list []topology.Status) {
	const delayed = "Assignment delayed due to the configured "
	switch g.delay() {
	case grouphistory.InitialDelay:
		list = append(list, topology.Status{Code: AssignmentDelayed, Detail: delayed + "initial rebalance delay."})
	case grouphistory.AssignmentInterval:
		list = append(list, topology.Status{Code: AssignmentDelayed, Detail: delayed + "assignment interval."})
	}
	if status := valueOf(g.metadata.configured).Status; status != nil && g.members.Len() > 0 {
		list = append(list, *status)
	}
	if g.shutdown != "" {
		list = append(list, topology.Status{Code: ShutdownApplication, Detail: g.shutdown})
	}
	return list
}

// statusesOf returns the statuses for one member, in Kafka's order.
func (g *Group) statusesOf(m *member, version int16) []topology.Status {
	list := g.Statuses()
	if own := m.info.TopologyEpoch; own < g.topology.Epoch {
		list = slices.Insert(list, 0, topology.Status{Code: StaleTopology, Detail: fmt.Sprintf(
			"The member's topology epoch %d is behind the group's topology epoch %d.", own, g.topology.Epoch)})
	}
	var missing []string
	for _, key := range g.env.Settings().RackAwareTags {
		if !slices.ContainsFunc(m.info.ClientTags, func(tag grouprecord.KeyValue) bool { return tag.Key == key }) {
			missing = append(missing, key)
		}
	}
	if len(missing) > 0 && version >= 1 {
		list = append(list, topology.Status{Code: MissingClientTags, Detail: fmt.Sprintf(
			"Missing required client tags for rack-aware standby assignment: [%s]. "+
				"Configure them via 'client.tag.<tagKey>' in your Streams config.", strings.Join(missing, ", "))})
	}
	return list
}

// noteShutdown remembers the first request to stop the application, until the group is empty.
func (g *Group) noteShutdown(s *step, r *Request) {
	if r.ShutdownApplication && g.shutdown == "" && g.members.Len() > 0 {
		g.shutdown = fmt.Sprintf("Streams group member %.255s encountered a fatal error and requested a shutdown for "+
			"the entire application.", r.MemberID)
		m := cmp.Or(g.members.ByID[r.MemberID], newMember(r.MemberID))
		g.env.History().Incident(s.Instant, m.event(grouphistory.Shutdown))
	}
}
