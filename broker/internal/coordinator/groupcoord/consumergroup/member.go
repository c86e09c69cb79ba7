package consumergroup

import (
	"slices"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/internal/invariants"
)

// member is a member of either protocol. Whatever info, target and current refer to is replaced and never changed, so
// that responses can share it.
type member struct {
	id      string
	info    grouprecord.ConsumerMember // Topics is sorted and has no duplicates
	target  assignor.Assignment
	current grouprecord.Current
	stored  struct{ info, target, current bool } // which of them have a record
	memberset.Session
}

func newMember(id string) *member {
	return &member{
		id:      strings.Clone(id),
		info:    grouprecord.ConsumerMember{Regex: new(""), RebalanceTimeoutMillis: -1},
		Session: memberset.NewSession(),
	}
}

func (m *member) instance() string { return text(m.info.InstanceID) }
func (m *member) regex() string    { return text(m.info.Regex) }
func (m *member) isClassic() bool  { return m.info.Classic != nil }

// partitions returns all that m owns, including what it has yet to revoke.
func (m *member) partitions() assignor.Assignment { return m.current.Assigned.Union(m.current.Pending) }

// topicSet returns a sorted copy of names without duplicates.
func topicSet(names []string) []string {
	set := slices.Compact(slices.Sorted(slices.Values(names)))
	for i, name := range set {
		set[i] = strings.Clone(name)
	}
	return set
}

// addMember makes m a member. It writes nothing.
func (g *Group) addMember(m *member) *member {
	g.members.Add(m)
	g.indexInfo(m, 1)
	g.indexPartitions(m, 1)
	g.indexState(m, 1)
	return m
}

// removeMember takes m out of the group. Kafka fails to load tombstones in any other order.
func (g *Group) removeMember(s *step, m *member) {
	g.members.Remove(m)
	g.indexInfo(m, -1)
	g.indexPartitions(m, -1)
	g.indexState(m, -1)
	g.writeTombstone(s, grouprecord.ConsumerCurrentType, m.id)
	g.writeTombstone(s, grouprecord.ConsumerTargetType, m.id)
	g.writeTombstone(s, grouprecord.ConsumerMemberType, m.id)
}

// replaceStatic hands the subscription and the partitions of a static member to its next incarnation.
func (g *Group) replaceStatic(s *step, old *member, id string) *member {
	g.removeMember(s, old)
	m := newMember(id)
	m.info, m.target, m.current, m.RevokingSince = old.info, old.target, old.current, old.RevokingSince
	m.current.Epoch, m.current.PreviousEpoch = 0, 0
	g.addMember(m)
	g.setInfo(s, m, m.info)
	g.setTarget(s, m, m.target)
	g.setCurrent(s, m, m.current)
	return m
}

// departure is a member that has to go, and why.
type departure struct {
	*member
	why grouphistory.Event // without its Member
}

// fence removes members that have left or timed out. Their partitions are assigned in the next heartbeat of another.
func (g *Group) fence(s *step, members []departure) {
	if len(members) == 0 {
		return
	}
	for _, m := range members {
		memberset.EndRevocation(m.member, s.Timer, g.env.History())
		g.removeMember(s, m.member)
	}
	causes := make([]grouphistory.Event, len(members))
	for i, m := range members {
		g.dropUnusedRegex(s, m.regex())
		causes[i], causes[i].Member = m.why, m.Identity()
	}
	g.updateEpoch(s, causes...)
	if g.members.Len() == 0 {
		if invariants.Enabled {
			g.checkEmpty()
		}
		// There is nothing to assign, and the next member should not wait for the assignment interval.
		g.setTargetEpoch(s, 0)
	}
}

func (g *Group) setInfo(s *step, m *member, info grouprecord.ConsumerMember) {
	g.indexInfo(m, -1)
	m.info, m.stored.info = info, true
	g.indexInfo(m, 1)
	g.write(s, grouprecord.ConsumerMemberType, m.id, info)
}

func (g *Group) setTarget(s *step, m *member, target assignor.Assignment) {
	m.target, m.stored.target = target, true
	m.WatchRevocation(s.Timer, m.beyondTarget())
	g.write(s, grouprecord.ConsumerTargetType, m.id, grouprecord.Target{Partitions: target})
}

func (g *Group) setCurrent(s *step, m *member, current grouprecord.Current) {
	g.indexState(m, -1)
	if samePartitions(&m.current, &current) {
		m.current = current
	} else {
		if invariants.Enabled {
			g.checkSingleOwner(m, &current)
		}
		g.indexPartitions(m, -1)
		m.current = current
		g.indexPartitions(m, 1)
		if m.RevokingSince != memberset.Never && !m.beyondTarget() {
			memberset.EndRevocation(m, s.Timer, g.env.History())
		}
	}
	g.indexState(m, 1)
	m.stored.current = true
	g.write(s, grouprecord.ConsumerCurrentType, m.id, current)
}

func samePartitions(a, b *grouprecord.Current) bool {
	return a.Assigned.Equal(b.Assigned) && a.Pending.Equal(b.Pending)
}

// indexInfo adds m.info to the group's indexes if n is 1, and removes it if n is -1.
func (g *Group) indexInfo(m *member, n int) {
	g.indexTopics(m.info.Topics, n)
	if regex := m.regex(); regex != "" {
		g.regexes.Add(regex, n)
	}
	if m.info.Assignor != nil {
		g.assignors.Add(*m.info.Assignor, n)
	}
	g.members.IndexInstance(m, n)
	if m.isClassic() {
		g.classic += n
		for _, name := range protocolNames(m.info.Classic) {
			g.protocols.Add(name, n)
		}
	}
}

func (g *Group) indexTopics(names []string, n int) {
	for _, name := range names {
		if g.topics.Add(name, n) {
			g.metadata.incomplete = true
		}
	}
}

func (g *Group) indexState(m *member, n int) {
	if m.current.State == grouprecord.Stable {
		g.stable.Add(m.current.Epoch, n)
	}
}

func (g *Group) indexPartitions(m *member, n int) {
	for p := range m.current.Assigned.All() {
		g.owners.Add(p, n)
	}
	for p := range m.current.Pending.All() {
		g.owners.Add(p, n)
	}
}
