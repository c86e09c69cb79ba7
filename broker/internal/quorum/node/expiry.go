package node

import (
	"context"
	"fmt"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
)

// The leader measures time in ticks that it has handled. While it is starved of CPU it misses ticks, and so does not
// blame the others for its own absence.
const (
	ticksPerTimeout = 10
	stuckTicks      = 3 * ticksPerTimeout // more, because a busy disk is no reason to take a broker out of the cluster
	unheardTicks    = ticksPerTimeout * 3 / 4
)

// health is what the leader has seen of a server. It starts afresh with each term and each session.
type health struct {
	session uint64
	since   time.Time
	last    Progress
	// Ticks without a heartbeat from the server, without a response from it, and without progress of its lagging log.
	silent, unreached, stuck int
	// Ticks in which it responded but sent no heartbeat, and ticks without a response. These outlast a session.
	unheard, absent int
	ending          bool // the end of the session has been logged
}

func (h *health) tick(p Progress, heard bool, commitIndex uint64) {
	count := func(ticks *int, bad bool) {
		if *ticks++; !bad {
			*ticks = 0
		}
	}
	count(&h.silent, !heard)
	count(&h.unreached, !p.LastContact.After(h.last.LastContact))
	count(&h.stuck, p.Match < commitIndex && p.Match <= h.last.Match)
	count(&h.absent, h.unreached > 0)
	if heard || h.absent > ticksPerTimeout {
		h.unheard = 0
	} else if h.unreached == 0 {
		h.unheard++
	}
	h.last = p
}

// verdict returns why the server's session must end, or "".
func (h *health) verdict(p Progress) string {
	switch {
	case p.Gone() && !p.LastCall.Before(h.since): // an earlier call may have been to the process before a restart
		return p.Err.Error()
	case h.unreached > ticksPerTimeout && p.Err != nil:
		return fmt.Sprintf("the leader cannot reach it: %v", p.Err)
	case h.unreached > ticksPerTimeout:
		return "it does not respond to the leader"
	case h.silent > ticksPerTimeout:
		return "its heartbeats do not reach the leader"
	case h.stuck > stuckTicks:
		return "it does not store new entries; check that its disk works and has space"
	}
	return ""
}

// expireSessions ends the sessions of failed nodes whenever this node leads.
func (n *Node) expireSessions() {
	for n.ctx.Err() == nil {
		leadership := n.currentLeadership()
		if n.IsLeader() {
			n.expireWhile(leadership)
		}
		<-leadership.Done()
	}
}

func (n *Node) expireWhile(leadership context.Context) {
	ticker := time.NewTicker(n.config.SessionTimeout / ticksPerTimeout)
	defer ticker.Stop()
	servers := map[rpc.Member]*health{}
	var slowHandover time.Time // the latest attempt
	missed := make(chan []rpc.Member)
	n.running.Go(func() { n.findBetterLeaders(leadership, missed) })
	var offered time.Time
	for ticked := false; ; {
		status := n.Status()
		if n.log.recentProblem() != nil {
			clear(servers) // this node does not call the others now, so their silence says nothing
		}
		servers = n.track(servers, status)
		if ticked {
			heard := n.takeHeard()
			for _, p := range status.Servers {
				servers[p.Member].tick(p, heard[p.Member], status.CommitIndex)
			}
		}
		if ticked && n.isUnheard(servers, status) {
			n.logger.Warn("handing over the quorum's leadership, because the other voters cannot call this node",
				"address", n.config.Address)
			anyVoter := func(rpc.Server) bool { return true }
			if n.TransferLeadershipTo(leadership, anyVoter) == nil {
				return
			}
		}
		if ticked && time.Since(slowHandover) > slowHandoverInterval && n.slowsQuorum(servers, status) {
			slowHandover = time.Now()
			if n.handOverFromSlowDisk(leadership) == nil {
				return
			}
		}
		if members := n.missedMembers(servers); members != nil && time.Since(offered) > n.config.SessionTimeout {
			select {
			case missed <- members:
				offered = time.Now()
			default:
			}
		}
		if n.takesEntries() {
			n.endFailedSessions(servers, status)
		}
		select {
		case <-leadership.Done():
			return
		case <-ticker.C:
			ticked = true
		case <-n.transport.Failures():
			ticked = false
		}
	}
}

// track returns the health of the servers in status, continuing from known where the session is the same.
func (n *Node) track(known map[rpc.Member]*health, status Status) map[rpc.Member]*health {
	servers := make(map[rpc.Member]*health, len(status.Servers))
	for _, p := range status.Servers {
		session, _ := n.machine.SessionOf(p.Node)
		h := known[p.Member]
		if h == nil {
			h = &health{session: session.ID, since: time.Now(), last: p}
		} else if h.session != session.ID {
			h = &health{session: session.ID, since: time.Now(), last: p, unheard: h.unheard, absent: h.absent}
		}
		servers[p.Member] = h
	}
	return servers
}

func (n *Node) takeHeard() map[rpc.Member]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	heard := n.heard
	n.heard = map[rpc.Member]bool{}
	return heard
}

// isUnheard reports whether a majority responds to this leader but cannot call it. Nobody else could then write.
func (n *Node) isUnheard(servers map[rpc.Member]*health, status Status) bool {
	var voters, unheard int
	for _, p := range status.Servers {
		if !p.Voter {
			continue
		}
		voters++
		if h := servers[p.Member]; p.Member != n.Self() && h.unheard >= unheardTicks {
			unheard++
		}
	}
	return unheard > voters/2
}

// missedMembers returns the servers that this leader has not reached, or not heard, for over a session timeout.
func (n *Node) missedMembers(servers map[rpc.Member]*health) (missed []rpc.Member) {
	for member, h := range servers {
		if member != n.Self() && max(h.unheard, h.absent) > ticksPerTimeout+1 {
			missed = append(missed, member)
		}
	}
	return missed
}

func (n *Node) endFailedSessions(servers map[rpc.Member]*health, status Status) {
	for _, s := range n.machine.Sessions() {
		if s.Member == n.Self() {
			continue
		}
		p, member := status.find(s.Member)
		if !member {
			// Status is older than the list of sessions, so the node may have joined meanwhile.
			if !n.isMember(s.Member) {
				n.raft.Apply(state.EndSession(s.ID), n.config.ElectionTimeout)
			}
			continue
		}
		h := servers[s.Member]
		reason := h.verdict(p)
		if reason == "" || h.session != s.ID {
			continue
		}
		if !h.ending {
			h.ending = true
			n.logger.Warn("ending the session of a node", "node", p.Node, "address", p.Address, "reason", reason)
		}
		n.raft.Apply(state.EndSession(s.ID), n.config.ElectionTimeout)
	}
}
