package roster

import (
	"maps"
	"slices"
)

// AwaitsVote reports whether the quorum still has to give a node its vote. A node that returns with an empty disk is a
// new member, and until it has replaced its predecessor, the loss of another voter can cost the majority.
func (s Status) AwaitsVote(node int32) bool {
	nodes := make(map[int32]int) // how many members have each id
	voters, votes := 0, false
	for _, m := range s.Members {
		nodes[m.Node]++
		if m.Voter {
			voters++
			votes = votes || m.Node == node
		}
	}
	return nodes[node] != 1 || !votes && voters < s.racks.wantedVoters(slices.Collect(maps.Keys(nodes)))
}
