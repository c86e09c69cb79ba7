package monitoring

import (
	"slices"
	"strconv"

	"gregor/broker/internal/quorum/roster"
)

// writeQuorum writes this node's view of the built-in quorum. Only the leader knows how the other members are doing.
func writeQuorum(p *page, s roster.Status, self int32) {
	voters := slices.DeleteFunc(slices.Clone(s.Members), func(m roster.MemberStatus) bool { return !m.Voter })
	p.gauge("gregor_quorum_has_leader", "Whether this node knows a leader of the quorum.").set(oneIf(s.Leader >= 0))
	p.gauge("gregor_quorum_is_leader", "Whether this node leads the quorum.").set(oneIf(s.Leader == self))
	p.gauge("gregor_quorum_epoch", "The quorum's leader epoch, which grows with every election.").set(int64(s.Term))
	p.gauge("gregor_quorum_committed_entries", "Entries of the metadata log that this node knows to be committed.").
		set(int64(s.CommitIndex))
	p.gauge("gregor_quorum_voters", "Members of the quorum that vote.").set(int64(len(voters)))
	p.gauge("gregor_quorum_observers", "Members of the quorum that do not vote.").set(int64(len(s.Members) - len(voters)))
	if s.Leader != self {
		return
	}
	var members []labeled[roster.MemberStatus]
	for _, m := range s.Members {
		role := "observer"
		if m.Voter {
			role = "voter"
		}
		members = append(members, labeled[roster.MemberStatus]{labels("node", strconv.Itoa(int(m.Node)), "role", role), m})
	}
	addEach(p.gauge("gregor_quorum_member_up", "On the leader, whether a member responds."), members,
		func(m roster.MemberStatus) int64 { return oneIf(m.Healthy) })
	addEach(p.gauge("gregor_quorum_member_lag", "On the leader, committed entries that a member has not confirmed."), members,
		func(m roster.MemberStatus) int64 { return int64(s.CommitIndex - min(m.MatchIndex, s.CommitIndex)) })
}
