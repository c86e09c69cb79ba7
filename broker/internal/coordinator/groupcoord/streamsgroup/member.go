package streamsgroup

import (
	"strings"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/internal/invariants"
)

// member is one thread of an application. Whatever its fields refer to is replaced and never changed, so that responses
// can share it.
type member struct {
	memberset.Session
	id      string
	info    grouprecord.StreamsMember
	target  task.Assignment
	current grouprecord.StreamsCurrent
	stored  struct{ info, target, current bool } // which of them have a record

	added               time.Duration // when it joined or was loaded
	offsets, endOffsets *offsetReport
	warmingSince        map[task.ID]time.Duration // of the warm-up tasks that it was given after it was added
	unmeasured          task.Set                  // see task.Member
	served              *endpointPartitions       // its entry in the list of endpoints, or nil if that must be built
	loaded              bool                      // it has sent no heartbeat since the group was loaded
}

func newMember(id string) *member {
	return &member{
		Session: memberset.NewSession(),
		id:      strings.Clone(id),
		info:    grouprecord.StreamsMember{RebalanceTimeoutMillis: -1, TopologyEpoch: grouprecord.NoTopologyEpoch},
		current: grouprecord.StreamsCurrent{State: grouprecord.StableTasks},
	}
}

// Identity implements memberset.Member.
func (m *member) Identity() grouphistory.Member {
	return grouphistory.Member{
		ID: m.id, InstanceID: valueOf(m.info.InstanceID), ClientID: m.info.ClientID, Host: m.info.ClientHost,
	}
}

func (m *member) isAway() bool { return m.current.Epoch == memberset.StaticLeaveEpoch }

func (m *member) rebalanceTimeout() time.Duration {
	return time.Duration(m.info.RebalanceTimeoutMillis) * time.Millisecond
}

// held returns the tasks that m may have open, with the active ones in the first two sets.
func (m *member) held() [6]task.Set {
	a, p := &m.current.Assigned, &m.current.Pending
	return [...]task.Set{a.Active, p.Active, a.Standby, p.Standby, a.Warmup, p.Warmup}
}

// holds returns what m adds to the counts of a task in Group.active and Group.copies.
func (m *member) holds(id task.ID) (active, copies int) {
	for i, set := range m.held() {
		if set.Has(id) {
			if copies++; i < 2 {
				active++
			}
		}
	}
	return active, copies
}

// addMember makes m a member. It writes nothing.
func (g *Group) addMember(s *step, m *member) *member {
	m.added = s.Timer
	g.members.Add(m)
	g.index(m, 1)
	return m
}

// removeMember takes m out of the group. Kafka fails to load tombstones in any other order.
func (g *Group) removeMember(s *step, m *member) {
	g.members.Remove(m)
	g.index(m, -1)
	g.setOffsets(m, nil, nil)
	s.records = append(s.records,
		g.key(grouprecord.StreamsCurrentType, m.id).Tombstone(),
		g.key(grouprecord.StreamsTargetType, m.id).Tombstone(),
		g.key(grouprecord.StreamsMemberType, m.id).Tombstone())
}

// replaceStatic hands the tasks of a static member to its next incarnation.
func (g *Group) replaceStatic(s *step, old *member, id string) *member {
	g.removeMember(s, old)
	m, current := g.addMember(s, newMember(id)), old.current
	current.Epoch, current.PreviousEpoch, m.RevokingSince = 0, 0, old.RevokingSince
	g.setInfo(s, m, old.info)
	g.setCurrent(s, m, current)
	g.setTarget(s, m, old.target)
	return m
}

// fence removes members that have left or timed out. Their tasks are assigned in the next heartbeat of another.
func (g *Group) fence(s *step, members []*member, why func(*member) grouphistory.Event) {
	if len(members) == 0 {
		return
	}
	causes := make([]grouphistory.Event, len(members))
	for i, m := range members {
		causes[i] = why(m)
		causes[i].Member = m.Identity()
		memberset.EndRevocation(m, s.Timer, g.env.History())
		g.removeMember(s, m)
	}
	g.raiseEpoch(s, causes)
	if g.members.Len() == 0 {
		if invariants.Enabled {
			g.checkEmpty()
		}
		g.shutdown, g.delayedUntil = "", memberset.Never
		g.setTargetEpoch(s, 0) // the next member should not wait for the assignment interval
	}
}

func (g *Group) setInfo(s *step, m *member, info grouprecord.StreamsMember) {
	g.index(m, -1)
	m.info, m.stored.info = info, true
	g.index(m, 1)
	g.write(s, grouprecord.StreamsMemberType, m.id, info)
}

func (g *Group) setTarget(s *step, m *member, target task.Assignment) {
	m.watchWarmups(s.Timer, target.Warmup)
	m.target, m.stored.target = target, true
	m.WatchRevocation(s.Timer, m.beyondTarget())
	g.write(s, grouprecord.StreamsTargetType, m.id, grouprecord.StreamsTarget{Tasks: target})
}

func (g *Group) setCurrent(s *step, m *member, current grouprecord.StreamsCurrent) {
	index := g.index
	if sameTasks(&m.current, &current) {
		index = g.indexState
	}
	index(m, -1)
	m.current, m.stored.current = current, true
	index(m, 1)
	if m.RevokingSince != memberset.Never && !m.beyondTarget() {
		memberset.EndRevocation(m, s.Timer, g.env.History())
	}
	g.watchRebalance(s, m)
	g.write(s, grouprecord.StreamsCurrentType, m.id, current)
}

func sameTasks(a, b *grouprecord.StreamsCurrent) bool {
	return a.Assigned.Equal(b.Assigned) && a.Pending.Equal(b.Pending)
}

// watchRebalance runs m's rebalance timeout while it has tasks to revoke.
func (g *Group) watchRebalance(s *step, m *member) {
	if m.current.Pending.IsEmpty() {
		m.StopRebalanceTimer()
	} else {
		g.members.StartRebalanceTimer(m, s.Timer+m.rebalanceTimeout())
	}
}

// index adds m to the group's indexes if n is 1, and removes it if n is -1.
func (g *Group) index(m *member, n int) {
	g.members.IndexInstance(m, n)
	g.indexState(m, n)
	g.endpoints.index(m, n)
	for i, set := range m.held() {
		for id := range set.All() {
			g.copies.Add(processTask{m.info.ProcessID, id}, n)
			if i < 2 {
				g.active.Add(id, n)
			}
		}
	}
}

func (g *Group) indexState(m *member, n int) {
	if m.current.State == grouprecord.StableTasks {
		g.stable.Add(m.current.Epoch, n)
	}
}
