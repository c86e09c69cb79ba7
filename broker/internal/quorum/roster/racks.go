package roster

import (
	"context"
	"time"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

// steadyAfter is how long the voters and a nonvoter must have kept up before a vote moves for the sake of racks.
// Otherwise a node that keeps failing could take the vote of one that the majority depends on.
const steadyAfter = 10 * time.Second

// racks has the rack that each node has last registered. It lacks the nodes that have not registered yet.
type racks map[int32]string

func readRacks(ctx context.Context, tree meta.Tree) (racks, error) {
	known, err := metanode.KnownBrokers(ctx, tree)
	all := make(racks, len(known))
	for id, registration := range known {
		all[id] = registration.Rack
	}
	return all, err
}

// wantedVoters is never even, because a fourth voter tolerates no more failures than three do. Five or more nodes have
// five voters, unless only three would survive the loss of any rack.
func (r racks) wantedVoters(nodes []int32) int {
	if len(nodes) < 5 {
		return 3
	}
	sizes := map[string]int{}
	for _, id := range nodes {
		if rack, known := r[id]; known {
			sizes[rack]++
		}
	}
	room := 0 // for voters, if no rack has more than the two that five can lose
	for _, size := range sizes {
		room += min(size, 2)
	}
	if sizes[""] == 0 && len(sizes) >= 3 && room < 5 {
		return 3
	}
	return 5
}

// votes counts the dependable voters of each rack. Nodes without a rack count as one rack.
func (r racks) votes(members []member) map[string]int {
	votes := map[string]int{}
	for _, m := range members {
		if m.dependable() {
			votes[r[m.Node]]++
		}
	}
	return votes
}

// bestCandidate returns an eligible nonvoter in the rack with the fewest voters.
func (r racks) bestCandidate(members []member, eligible func(member) bool) (best member, found bool) {
	votes := r.votes(members)
	for _, m := range members {
		if !m.Voter && !m.removed && eligible(m) && (!found || votes[r[m.Node]] < votes[r[best.Node]]) {
			best, found = m, true
		}
	}
	return best, found
}

// spreadVotes promotes a nonvoter whose rack has at least two voters fewer than another. The next change then demotes
// a voter of the fullest rack. Each such pair makes the racks more even, so votes do not move back and forth.
func (r racks) spreadVotes(members []member) change {
	if count(members, func(m member) bool { return m.Voter && (m.removed || !m.steady) }) > 0 {
		return change{}
	}
	candidate, found := r.bestCandidate(members, func(m member) bool { return m.steady && r[m.Node] != "" })
	if !found {
		return change{}
	}
	votes := r.votes(members)
	for _, n := range votes {
		if n >= votes[r[candidate.Node]]+2 {
			return change{promote, candidate.Server}
		}
	}
	return change{}
}

// markSteady sets member.steady. It takes and returns since when each member has been caught up without a break.
func markSteady(members []member, since map[rpc.Member]time.Time, now time.Time) map[rpc.Member]time.Time {
	next := make(map[rpc.Member]time.Time, len(members))
	for i, m := range members {
		if !m.caughtUp {
			continue
		}
		began, ok := since[m.Member]
		if !ok {
			began = now
		}
		next[m.Member] = began
		members[i].steady = now.Sub(began) >= steadyAfter
	}
	return next
}
