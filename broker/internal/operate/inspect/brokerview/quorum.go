package brokerview

import (
	"fmt"

	"gregor/broker/internal/quorum/roster"
)

// Role is what a node does in the built-in quorum.
type Role string

// The roles. The leader is a voter too.
const (
	Leader   Role = "leader"
	Voter    Role = "voter"
	Observer Role = "observer"
)

// roles has the members of the built-in quorum by node id. It is empty for a broker that is not in one.
type roles map[int32]Role

func rolesOf(s roster.Status) roles {
	all := roles{}
	for _, m := range s.Members {
		switch {
		case m.Node == s.Leader:
			all[m.Node] = Leader
		case m.Voter:
			all[m.Node] = Voter
		default:
			all[m.Node] = Observer
		}
	}
	return all
}

// quorumWarning reports a quorum without a leader.
func quorumWarning(brokers []Broker) (Warning, bool) {
	var voters int
	for _, b := range brokers {
		switch b.QuorumRole {
		case Leader:
			return Warning{}, false
		case Voter:
			voters++
		}
	}
	return Warning{
		Kind: "no_quorum_leader", Severity: Critical,
		Problem: "The quorum has no leader, so topics, partition leaders and ISRs cannot change.",
		Reason:  fmt.Sprintf("It needs %d of its %d voters to run and reach each other.", voters/2+1, voters),
		Fix:     "Start the voters that are down. If too many are gone for good, see gregor cluster recover --help.",
	}, voters > 0
}
