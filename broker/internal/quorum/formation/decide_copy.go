package formation

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/quorum/rpc"
)

// decideAsCopy restricts the decision to resume for a node whose quorum directory is a copy. Such a node may have
// forgotten entries, and its vote could then elect a leader that lacks them. own are the other members that answer.
//
// If the others have a leader or can elect one, the node joins as a new member. Otherwise, as when a whole cluster has
// been restored, it waits for all voters and then votes only for the best of their logs.
func (s situation) decideAsCopy(d decision, own []answer) decision {
	if d.leader != (rpc.Server{}) {
		return d // checkIn discards the directory
	}
	all := append(slices.Clone(own), answer{hello: s.self, asked: s.self.Address})
	best := slices.MaxFunc(all, func(a, b answer) int { return a.ballot().Compare(b.ballot()) })
	var voters, originals int
	var missing []string
	for _, v := range best.Servers {
		if !v.Voter {
			continue
		}
		voters++
		if i := slices.IndexFunc(all, func(a answer) bool { return a.Member == v.Member }); i >= 0 {
			if !all[i].Copied {
				originals++
			}
		} else if !slices.ContainsFunc(s.answers, func(a answer) bool { return a.asked == v.Address && a.err == nil }) {
			missing = append(missing, fmt.Sprintf("node %d at %s", v.Node, v.Address))
		}
	}
	switch {
	case voters == 0 || 2*originals > voters:
		return waitf("waiting for the other nodes to elect a leader, because this node's data directory is a copy")
	case missing != nil:
		return blockedf("this node's data directory is a copy, such as a restored backup, so it does not vote until all "+
			"voters answer: start %s; if their data is lost for good, run gregor cluster recover on the node with the "+
			"newest metadata; if the directory was only moved and the node has not run since it was copied, delete %s "+
			"and restart the node", strings.Join(missing, " and "), s.copyMark)
	}
	d.floor = best.ballot()
	return d
}

// ballot returns the last entry of a node that can stand for election, and otherwise zero.
func (h *hello) ballot() rpc.Position {
	if !slices.ContainsFunc(h.Servers, func(s rpc.Server) bool { return s.Member == h.Member && s.Voter }) {
		return rpc.Position{}
	}
	return h.History.Last
}
