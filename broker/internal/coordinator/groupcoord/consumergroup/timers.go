package consumergroup

import (
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

func (g *Group) startSession(s *step, m *member) {
	if m.isClassic() {
		g.members.Renew(m, s.Timer, millis(m.info.Classic.SessionTimeoutMillis))
	} else {
		g.members.Renew(m, s.Timer, g.env.Settings().SessionTimeout)
	}
}

func (g *Group) startRebalanceTimer(s *step, m *member) {
	g.members.StartRebalanceTimer(m, s.Timer+millis(m.info.RebalanceTimeoutMillis))
}

// Next returns when Tick is due, or math.MaxInt64 if it is not.
func (g *Group) Next() time.Duration { return g.members.Next() }

// Tick fences the members whose session timeout or rebalance timeout has passed.
func (g *Group) Tick(at group.Instant) group.Effects {
	s := step{Instant: at}
	var expired []departure
	for _, m := range g.members.Expired(at.Timer) {
		expired = append(expired, departure{m, g.missedTimeout(m)})
	}
	g.fence(&s, expired)
	return g.effects(&s)
}

// missedTimeout returns the event for the earlier deadline of m.
func (g *Group) missedTimeout(m *member) grouphistory.Event {
	e := m.MissedTimeout(millis(m.info.RebalanceTimeoutMillis))
	if e.Kind == grouphistory.RevokeTimeout && m.isClassic() {
		e.Kind = grouphistory.SyncTimeout
		if g.mustRejoin(m) {
			e.Kind = grouphistory.JoinTimeout
		}
	}
	return e
}
