package isr

import "time"

// StandingClaim is the claim of a follower that has the whole log, which every request of its fetch session repeats
// without naming the partition. The Leader asks for the time of the last request only when it needs it, so that a
// request costs nothing for such a partition.
type StandingClaim interface {
	// Repeated returns the time of the last request before the claim ended.
	Repeated() time.Time
	// End ends the claim, and has the session make its next one through Fetched. It may be called more than once.
	End()
}

// Stand lets s repeat claim, which must be the last that Fetched has recorded, and Idle. It reports false if it is not.
func (l *Leader) Stand(claim Fetch, end int64, s StandingClaim) bool {
	f := l.find(claim.Replica)
	if claim.LeaderEpoch != l.state.LeaderEpoch || !l.Idle(claim, end) ||
		f.brokerEpoch != claim.BrokerEpoch || f.LogStart != claim.LogStart {
		return false
	}
	f.endStandingClaim()
	f.standing = s
	return true
}

// Settled reports whether neither time nor the health of brokers can change the ISR or the high watermark: all records
// are committed, all members have them, and no other follower may be about to join.
func (l *Leader) Settled(c Conditions) bool {
	for i := range l.followers {
		if f := &l.followers[i]; f.InSync && f.End != c.End || !f.InSync && c.Now.Sub(f.CaughtUp) <= joinWindow {
			return false
		}
	}
	return l.proposal == nil && c.HighWatermark == c.End
}

func (l *Leader) applyStandingClaims() {
	for i := range l.followers {
		l.followers[i].applyStandingClaim()
	}
}

// endOutdatedClaims applies the standing claims, and ends those that the log has outgrown. Their sessions do that too,
// but a follower that gets no records must not stay in the ISR even if its session has missed an append.
func (l *Leader) endOutdatedClaims(end int64) {
	for i := range l.followers {
		if f := &l.followers[i]; f.End != end {
			f.endStandingClaim()
		} else {
			f.applyStandingClaim()
		}
	}
}

// applyStandingClaim does what Fetched would have done for the last repetition.
func (f *follower) applyStandingClaim() {
	if f.standing == nil {
		return
	}
	if at := f.standing.Repeated(); at.After(f.fetchedAt) {
		f.goal, f.goalAt, f.CaughtUp, f.fetchedAt = f.End, at, at, at
	}
}

func (f *follower) endStandingClaim() {
	if f.standing != nil {
		f.standing.End()
		f.applyStandingClaim()
		f.standing = nil
	}
}
