package groupcoord

import (
	"maps"
	"strings"

	"gregor/broker/internal/core/api"
)

// principals has the user of each member, by member id. Kafka's records have no field for it, so after a group has been
// loaded a member's user is unknown until its next heartbeat.
type principals map[string]api.Principal

func (m *machine) hasMember(id string) bool {
	if m.modern != nil {
		return m.modern.HasMember(id)
	}
	return m.classic.HasMember(id)
}

// notePrincipal remembers who has sent the request of a member. It follows that request's event, which may be a join.
func (m *machine) notePrincipal(member string, sender api.Principal) {
	if m.principals[member] == sender || !m.hasMember(member) {
		return
	}
	if m.principals == nil {
		m.principals = principals{}
	}
	m.principals[strings.Clone(member)] = sender
	// Members go in many ways, so their entries are removed here, once they are the majority.
	if len(m.principals) > 2*m.summary().Members {
		maps.DeleteFunc(m.principals, func(id string, _ api.Principal) bool { return !m.hasMember(id) })
	}
}
