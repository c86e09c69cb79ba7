package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// History returns the record of the group's rebalances, for the broker's own use. It is in the Store so that it
// outlasts a change of protocol.
func (g *Store) History() *grouphistory.Log { return &g.history }

func (m *member) identity() grouphistory.Member {
	return grouphistory.Member{ID: m.id, InstanceID: m.instance, ClientID: m.clientID, Host: m.host}
}

// cause records why the group has to rebalance. The broker's log gets the first cause of each generation.
func (g *Group) cause(s *step, e grouphistory.Event) {
	if g.state != PreparingRebalance && !s.caused {
		g.reason, s.caused = e.String(), true
	}
	g.history.Cause(s.Instant, e)
}

// awaited returns what the rebalance in progress needs of m, or nothing.
func (g *Group) awaited(m *member) grouphistory.Task {
	switch {
	case g.state == PreparingRebalance && !g.join.initial && m.joinWaiter == nil:
		return grouphistory.Join
	case g.state == CompletingRebalance && m == g.assigner:
		return grouphistory.Assignment
	}
	return ""
}

// endWait records the wait for m, if there was one. It must precede the change that ends the wait.
func (g *Group) endWait(s *step, m *member) {
	if task := g.awaited(m); task != "" {
		g.history.Waited(task, m.identity(), s.Timer-g.entered)
	}
}

// endIfSettled ends the recorded rebalance unless the group is still in one.
func (g *Group) endIfSettled(at Instant) {
	if g.state != PreparingRebalance && g.state != CompletingRebalance {
		g.history.End(at, g.generation, len(g.members))
	}
}

// rejoinKind tells what is new in the JoinGroup of a member.
func (g *Group) rejoinKind(m *member, r *kmsg.JoinGroupRequest) grouphistory.Kind {
	if m.speaks(r.Protocols) {
		return grouphistory.Rejoined
	}
	if g.protocolType == consumerType && len(m.protocols) > 0 {
		before, after := make(map[string]struct{}), make(map[string]struct{})
		readable := addTopics(before, m.protocols[0].metadata) && addTopics(after, r.Protocols[0].Metadata)
		if readable && !maps.Equal(before, after) {
			return grouphistory.NewSubscription
		}
	}
	return grouphistory.NewMetadata
}

// Status returns the members and what a rebalance is waiting for, for the broker's own use.
func (g *Group) Status(at Instant) grouphistory.Status {
	var status grouphistory.Status
	wait := grouphistory.Wait{Took: at.Timer - g.entered}
	limit := min(g.join.at, g.syncBy)
	add := func(task grouphistory.Task, who grouphistory.Member) {
		wait.Task, wait.Member = task, who
		status.Waits = append(status.Waits, wait)
	}
	for _, m := range g.order {
		status.Members = append(status.Members, m.status(at))
		if task := g.awaited(m); task != "" {
			wait.Left = max(min(limit, m.deadline)-at.Timer, 0)
			add(task, m.identity())
		}
	}
	switch {
	case g.state == PreparingRebalance && g.join.initial:
		wait.Left = max(limit-at.Timer, 0)
		add(grouphistory.InitialDelay, grouphistory.Member{})
	case g.state == PreparingRebalance:
		for _, id := range slices.Sorted(maps.Keys(g.pending)) {
			wait.Left = max(min(limit, g.pending[id])-at.Timer, 0)
			add(grouphistory.Join, grouphistory.Member{ID: id})
		}
	case g.state == CompletingRebalance && g.assigner == nil:
		wait.Left = grouphistory.NoLimit
		add(grouphistory.Storage, grouphistory.Member{})
	}
	return status
}

func (m *member) status(at Instant) grouphistory.MemberStatus {
	status := grouphistory.MemberStatus{Member: m.identity(), Session: m.session, Parked: m.waits()}
	if !status.Parked {
		status.Silent = at.Timer - (m.deadline - m.session)
	}
	return status
}
