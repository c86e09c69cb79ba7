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
	absence  time.Duration // since it last answered, or since this leader's election
	removed  bool          // it has a tombstone
}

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
func nextChange(members []member) change {
	wanted := wantedVoters(count(members, func(m member) bool { return !m.removed }))
	dependable := count(members, func(m member) bool { return m.Voter && !m.removed && m.absence < maxAbsence })
	if dependable < wanted {
		for _, m := range members {
			if !m.Voter && !m.removed && m.caughtUp {
				return change{promote, m.Server}
			}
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
	if len(voters) > wanted {
		voters = slices.DeleteFunc(voters, func(m member) bool { return m.leader })
		if m := slices.MinFunc(voters, byUsefulness); canSpare(members, m) {
			return change{demote, m.Server}
		}
	}
	return change{}
}

// wantedVoters is never even, because a fourth voter tolerates no more failures than three do.
func wantedVoters(members int) int {
	if members >= 5 {
		return 5
	}
	return 3
}

// byUsefulness puts first the voter that is missed least: the one that has been away longest, or else the highest id.
func byUsefulness(a, b member) int {
	switch {
	case a.healthy && b.healthy:
		return cmp.Compare(b.Node, a.Node)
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
