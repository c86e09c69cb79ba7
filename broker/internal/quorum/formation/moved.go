package formation

import (
	"fmt"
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

// contacts returns the addresses that a node asks besides the listed ones. While it is starting, its log can have those
// of a cluster that this one was copied from.
func (h *hello) contacts(starting bool) (addresses []string) {
	if h.Leader != (rpc.Server{}) && !h.leads() {
		return []string{h.Leader.Address}
	}
	if _, isMember := h.server(h.Member); starting && !isMember {
		return nil
	}
	for _, server := range h.Servers {
		addresses = append(addresses, server.Address)
	}
	return addresses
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
