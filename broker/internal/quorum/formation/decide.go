package formation

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/broker/internal/quorum/rpc"
)

type action int

const (
	wait     action = iota // ask again later
	refuse                 // end with an error
	resume                 // run as the member that the quorum directory names
	join                   // apply to the leader as a new member
	announce               // set hello.Founding, and ask again
	found                  // create a quorum
)

type decision struct {
	action action
	// reason explains wait and refuse. With resume it is a warning, or empty.
	reason string
	// mistake says that waiting is unlikely to end unless the operator acts.
	mistake bool
	// quorum and leader are those to join or to resume in; with resume, leader may be zero. With found, the quorum has
	// its generation, and its cluster id if there is one already.
	quorum rpc.Quorum
	leader rpc.Server
	// floor is the last entry that a candidate needs for the vote of a copy that resumes.
	floor rpc.Position
	// separate says that all voters resume at new addresses, and may have left an original behind.
	separate bool
}

func waitf(format string, args ...any) decision {
	return decision{action: wait, reason: fmt.Sprintf(format, args...)}
}

// blockedf waits for the operator to correct a mistake, which may be on another node.
func blockedf(format string, args ...any) decision {
	return decision{action: wait, reason: fmt.Sprintf(format, args...), mistake: true}
}

func refusef(format string, args ...any) decision {
	return decision{action: refuse, reason: fmt.Sprintf(format, args...)}
}

// situation is all that a decision depends on.
type situation struct {
	self hello
	// answers has one entry for each listed address, including this node's, and for each other server that it knows.
	answers []answer
	// previous are the answers of the round before.
	previous []answer
	// discarded says that the leader does not accept the member in the quorum directory.
	discarded bool
	// frozen is why the quorum directory cannot be opened, if its metadata is being moved elsewhere.
	frozen error
	// damaged is set if the quorum directory is damaged. The node is then in no quorum.
	damaged *damage
	// diverged is why this node must not follow a leader that it has met.
	diverged error
}

// decide says what a node does next.
func decide(s situation) decision {
	members := filter(s.answers, func(a answer) bool {
		return a.inQuorum() && a.Process != s.self.Process && !s.hasEnded(a.Quorum)
	})
	switch {
	case s.damaged != nil:
		return s.decideAsDamaged(members)
	case s.self.inQuorum():
		return s.decideAsMember(members)
	case len(members) > 0:
		return s.decideToJoin(members)
	}
	listed := func(a answer) bool { return slices.Contains(s.self.List, a.asked) }
	s.answers, s.previous = filter(s.answers, listed), filter(s.previous, listed)
	return s.decideToFound()
}

// hasEnded reports whether a node has metadata that was exported from a quorum and imported again. Nodes that are
// still in that quorum have missed the export.
func (s situation) hasEnded(q rpc.Quorum) bool {
	return s.self.succeeds(q) || slices.ContainsFunc(s.answers, func(a answer) bool { return a.succeeds(q) })
}

func (h *hello) succeeds(q rpc.Quorum) bool {
	return h.Metadata && h.Cluster == q.Cluster && h.Ended >= q.Generation
}

func (s situation) decideAsMember(members []answer) decision {
	self, q := s.self, s.self.Quorum
	related := func(a answer) bool { return a.Quorum.Cluster == q.Cluster }
	if later := filter(members, func(a answer) bool { return related(a) && a.Quorum.Generation > q.Generation }); len(later) > 0 {
		return s.decideToJoin(later)
	}
	if s.hasEnded(q) {
		return waitf("the metadata of cluster %s has been imported on another node; waiting for that node to found "+
			"the quorum, which needs all listed nodes", q.Cluster)
	}
	if s.frozen != nil {
		return refusef("%v", s.frozen)
	}
	own := filter(members, func(a answer) bool { return a.Quorum == q })
	for _, twin := range own {
		if twin.Member == self.Member && s.yieldsTo(twin) {
			return refusef("node %d is already running at %s, and this data directory is a copy of that node's: "+
				"to add a node, start it with an empty data directory", self.Member.Node, twin.asked)
		}
	}
	if s.diverged != nil {
		return blockedf("%v", s.diverged)
	}
	if s.discarded {
		return s.decideToJoin(own)
	}
	d := decision{action: resume, quorum: q, leader: leaderAmong(own)}
	for _, other := range members {
		if other.Quorum == q || related(other) && other.Quorum.Generation < q.Generation {
			continue
		}
		foreign := filter(members, func(a answer) bool { return a.Quorum == other.Quorum })
		if d.reason = conflict(self.Address, q, addresses(foreign), other.Quorum); s.outvotedBy(foreign) {
			return refusef("%s", d.reason)
		}
	}
	if s.unproven() && !self.Running && d.leader == (rpc.Server{}) {
		return s.decideAsUnproven(d, own)
	}
	return d
}

// yieldsTo reports whether this node is the one to stop of two with the same directory.
func (s situation) yieldsTo(twin answer) bool {
	switch {
	case s.self.Leader != rpc.Server{}: // the leader replicates to only one of them
		return false
	case s.self.Running != twin.Running:
		return twin.Running
	}
	return s.self.moved() || !twin.moved()
}

// outvotedBy reports whether the nodes of another quorum are most of the list, so that this node is the one that is
// in the wrong place. A node that already works in its own quorum is never stopped for that.
func (s situation) outvotedBy(foreign []answer) bool {
	listed := filter(foreign, func(a answer) bool { return slices.Contains(s.self.List, a.asked) })
	return s.self.Leader == rpc.Server{} && 2*len(listed) > len(s.self.List)
}

func conflict(here string, ours rpc.Quorum, there string, theirs rpc.Quorum) string {
	if ours.Cluster == theirs.Cluster {
		return fmt.Sprintf("cluster %s was recovered or imported twice, for %s and for %s: keep one side, and start "+
			"the nodes of the other with empty data directories", ours.Cluster, here, there)
	}
	return fmt.Sprintf("the data of %s belongs to cluster %s, and that of %s to cluster %s: correct --cluster or the "+
		"data directory; a node changes clusters only with an empty data directory",
		here, ours.Cluster, there, theirs.Cluster)
}

// leaderAmong returns the leader of the latest term, because a deposed one may not have noticed. Within a term, it
// prefers a node that says itself that it leads to one that is only said to.
func leaderAmong(members []answer) (leader rpc.Server) {
	var term uint64
	for _, a := range members {
		switch {
		case a.Leader == rpc.Server{} || a.History.Term < term:
		case a.leads():
			leader, term = rpc.Server{Member: a.Member, Address: a.asked}, a.History.Term
		case leader == rpc.Server{} || a.History.Term > term:
			leader, term = a.Leader, a.History.Term
		}
	}
	return leader
}

func (s situation) decideToJoin(members []answer) decision {
	self := s.self
	if self.Cluster != "" {
		same := filter(members, func(a answer) bool { return a.Quorum.Cluster == self.Cluster })
		if len(same) == 0 && len(members) > 0 {
			return refusef("%s", conflict(self.Address, rpc.Quorum{Cluster: self.Cluster}, addresses(members), members[0].Quorum))
		}
		members = same
	}
	if len(members) == 0 {
		return waitf("%s", s.noLeader(self.Quorum, nil))
	}
	newest := slices.MaxFunc(members, func(a, b answer) int { return cmp.Compare(a.Quorum.Generation, b.Quorum.Generation) })
	q := newest.Quorum
	for _, a := range members {
		if a.Quorum != q && (a.Quorum.Cluster != q.Cluster || a.Quorum.Generation == q.Generation) {
			return blockedf("%s", conflict(newest.asked, q, a.asked, a.Quorum))
		}
	}
	members = filter(members, func(a answer) bool { return a.Quorum == q })
	switch {
	case self.Metadata:
		return refusef("cluster %s already runs on %s, and this node has a single broker's metadata with the same "+
			"cluster id: if that is an old copy, start the node with an empty data directory; otherwise correct --cluster",
			q.Cluster, addresses(members))
	case self.Partitions && self.Cluster == "":
		return refusef("the log directories have partitions but no cluster id, so they may not belong to cluster %s: "+
			"restore their meta.properties, or start the node with an empty data directory", q.Cluster)
	}
	leader := leaderAmong(members)
	if leader == (rpc.Server{}) {
		return waitf("%s", s.noLeader(q, members))
	}
	return decision{action: join, quorum: q, leader: leader}
}
