package formation

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"gregor/broker/internal/quorum/rpc"
)

// location is where a member says that it serves the quorum. It is sent between releases, so the field names never change.
type location struct {
	Quorum   rpc.Quorum
	Member   rpc.Member
	Address  string
	Listener string
	Running  bool
}

func (h *hello) location() location {
	return location{Quorum: h.Quorum, Member: h.Member, Address: h.Address, Listener: h.Listener, Running: h.Running}
}

// server returns a member as this node's log has it.
func (h *hello) server(member rpc.Member) (rpc.Server, bool) {
	i := slices.IndexFunc(h.Servers, func(s rpc.Server) bool { return s.Member == member })
	if i < 0 {
		return rpc.Server{}, false
	}
	return h.Servers[i], true
}

// moved reports whether its own log has another address for it.
func (h *hello) moved() bool {
	recorded, ok := h.server(h.Member)
	return ok && recorded.Address != h.Address
}

// locate notes where another member is. One that does not run yet gets no detour, because it may prove to be a copy.
func (g *greeter) locate(self hello, other location) {
	recorded, isMember := self.server(other.Member)
	if !isMember || other.Quorum != self.Quorum || other.Member == self.Member {
		return
	}
	g.listeners.Declare(other.Address, other.Listener)
	if other.Running {
		g.detours.Note(recorded, other.Address)
	}
}

// learnRoutes notes where the nodes that have answered are, and how a node that has no metadata yet reaches their leader.
func (g *greeter) learnRoutes(self hello, answers []answer) {
	for _, a := range answers {
		g.locate(self, a.location())
		if !self.Running && a.LeaderListener != "" && (self.Cluster == "" || self.Cluster == a.Cluster) {
			g.listeners.Assume(a.Leader.Address, a.LeaderListener)
		}
	}
}

// needsApproval reports whether this node must not run before the leader has accepted its address. It may be a copy of
// a member that still runs, and the two together would have two votes.
func (s situation) needsApproval() bool {
	otherVoter := func(server rpc.Server) bool { return server.Voter && server.Member != s.self.Member }
	return s.self.moved() && slices.ContainsFunc(s.self.Servers, otherVoter) && !s.hasLeftOldAddress()
}

// hasLeftOldAddress reports whether this node has its member's original directory, and that member does not run at its
// recorded address. Silence there proves that only on the same host, where a firewall may have closed the old port.
func (s situation) hasLeftOldAddress() bool {
	old, _ := s.self.server(s.self.Member)
	i := slices.IndexFunc(s.answers, func(a answer) bool { return a.asked == old.Address })
	if s.self.Copied || i < 0 {
		return false
	}
	a := s.answers[i]
	if a.err == nil {
		return a.Member != s.self.Member || a.Process == s.self.Process
	}
	return errors.Is(a.err, rpc.ErrRefused) || sameHost(old.Address, s.self.Address)
}

func sameHost(a, b string) bool {
	hostA, _, errA := net.SplitHostPort(a)
	hostB, _, errB := net.SplitHostPort(b)
	return errA == nil && errB == nil && hostA == hostB
}

// awaitApproval explains why a node that needs approval waits while there is no leader.
func (s situation) awaitApproval() decision {
	old, _ := s.self.server(s.self.Member)
	doubt := "it may still be running there"
	if s.self.Copied {
		doubt = "this data directory is a copy"
	}
	return blockedf("node %d was at %s and %s, so a leader must accept the address %s, and none answers: start a "+
		"majority of the nodes at their old addresses, and change one address at a time; if the old machines are lost "+
		"for good, run gregor cluster recover on one node", old.Node, old.Address, doubt, s.self.Address)
}

// noLeaderAfterMove explains why a member that runs at a new address finds no leader.
func (s situation) noLeaderAfterMove() decision {
	old, _ := s.self.server(s.self.Member)
	var failures strings.Builder
	for _, a := range s.answers {
		if a.err != nil && a.asked != old.Address {
			fmt.Fprintf(&failures, "; %s: %v", a.asked, a.err)
		}
	}
	return waitf("node %d has moved from %s to %s, and finds no leader: start a majority of the voters, give --cluster "+
		"the addresses of listener %s on all nodes, and keep the old listener until all have moved%s",
		old.Node, old.Address, s.self.Address, s.self.Listener, &failures)
}
