package roster

import (
	"cmp"
	"slices"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// maxAbsence is how long a voter may be away before a nonvoter takes its vote. It outlasts the restart of a machine.
const maxAbsence = 5 * time.Minute

// member is a server as the leader sees it.
type member struct {
	rpc.Server
	leader   bool
	healthy  bool          // it answers
	caughtUp bool          // it answers, and has the committed entries
	steady   bool          // it has been caught up for steadyAfter
	absence  time.Duration // since it last answered, or since this leader's election
	removed  bool          // it has a tombstone
}

func (m member) dependable() bool { return m.Voter && !m.removed && m.absence < maxAbsence }

type action int

const (
	none action = iota
	promote
	demote
	remove
	handOver // the leader has to go, which the next leader sees to
)

type change struct {
	action action
	server rpc.Server
}

// nextChange returns the next step towards the wanted voters. Promotions come first, because a healthy voter more
// never costs the majority.
func nextChange(members []member, r racks) change {
	var staying []int32
	for _, m := range members {
		if !m.removed {
			staying = append(staying, m.Node)
		}
	}
	wanted := r.wantedVoters(staying)
	if count(members, member.dependable) < wanted {
		if m, ok := r.bestCandidate(members, func(m member) bool { return m.caughtUp }); ok {
			return change{promote, m.Server}
		}
	}
	for _, m := range members {
		switch {
		case !m.removed || !canSpare(members, m):
		case m.leader:
			return change{handOver, m.Server}
		default:
			return change{remove, m.Server}
		}
	}
	voters := slices.DeleteFunc(slices.Clone(members), func(m member) bool { return !m.Voter || m.removed })
	if len(voters) <= wanted {
		return r.spreadVotes(members)
	}
	voters = slices.DeleteFunc(voters, func(m member) bool { return m.leader })
	votes := r.votes(members)
	surplus := slices.MinFunc(voters, func(a, b member) int {
		return cmp.Or(byAbsence(a, b), cmp.Compare(votes[r[b.Node]], votes[r[a.Node]]), cmp.Compare(b.Node, a.Node))
	})
	if canSpare(members, surplus) {
		return change{demote, surplus.Server}
	}
	return change{}
}

// byAbsence puts first the member that has been away longest.
func byAbsence(a, b member) int {
	switch {
	case a.healthy && b.healthy:
		return 0
	case a.healthy:
		return 1
	case b.healthy:
		return -1
	}
	return cmp.Compare(b.absence, a.absence)
}

// canSpare reports whether a majority of the voters is healthy once leaving no longer votes.
func canSpare(members []member, leaving member) bool {
	stays := func(m member) bool { return m.Voter && m.Member != leaving.Member }
	return 2*count(members, func(m member) bool { return stays(m) && m.healthy }) > count(members, stays)
}

func count(members []member, match func(member) bool) (n int) {
	for _, m := range members {
		if match(m) {
			n++
		}
	}
	return n
}

func find(members []member, match func(member) bool) (member, bool) {
	if i := slices.IndexFunc(members, match); i >= 0 {
		return members[i], true
	}
	return member{}, false
}
