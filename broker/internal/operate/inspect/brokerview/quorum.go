package brokerview

import (
	"gregor/broker/internal/quorum/roster"
	"gregor/internal/problem"
)

// Role is what a node does in the built-in quorum.
type Role string

// The roles. The leader is a voter too.
const (
	Leader   Role = "leader"
	Voter    Role = "voter"
	Observer Role = "observer"
)

// members has the members of the built-in quorum by node id. It is empty for a broker that is not in one.
type members map[int32]member

type member struct {
	role    Role
	address string
}

func membersOf(s roster.Status) members {
	all := members{}
	for _, m := range s.Members {
		role := Observer
		if m.Node == s.Leader {
			role = Leader
		} else if m.Voter {
			role = Voter
		}
		all[m.Node] = member{role, m.Address}
	}
	return all
}

// addQuorum adds the quorum as the node self knows it.
func addQuorum(c *problem.Cluster, s roster.Status, self int32) {
	c.Quorum = &problem.Quorum{HasLeader: s.Leader >= 0}
	for _, m := range s.Members {
		c.Node(m.Node)
		if !m.Voter {
			continue
		}
		c.Quorum.Voters = append(c.Quorum.Voters, m.Node)
		if s.Leader == self && m.Node != self && (m.Silence < 0 || m.Silence > problem.AwayAfter) {
			c.Quorum.Away = append(c.Quorum.Away, m.Node)
		}
	}
}
