package problem

import (
	"fmt"
	"strings"
	"time"

	"gregor/internal/problem/advice"
)

// AwayAfter is how long the leader may have had no contact with a member that is up. It is the default of gregor's
// session timeout and of Kafka's controller.quorum.fetch.timeout.ms.
const AwayAfter = 2 * time.Second

// Quorum is the state of gregor's built-in quorum, or of Kafka's KRaft controllers.
type Quorum struct {
	HasLeader bool
	// Voters is empty if Kafka has no leader. Away are those that are known not to respond.
	Voters, Away []int32
	// Surveyed says that all brokers were asked. One broker cannot tell a lost majority from a broken link.
	Surveyed bool
}

// NoLeader says what to do about a quorum without a leader. A recovery can lose metadata, so it is mentioned only if a
// majority is known to be away.
func (q *Quorum) NoLeader() Problem {
	majority := len(q.Voters)/2 + 1
	voters := strings.ReplaceAll(strings.Trim(fmt.Sprint(q.Voters), "[]"), " ", ", ")
	p := Problem{Kind: NoQuorumLeader, Cause: "the quorum has no leader, so topics, partition leaders and ISRs cannot change"}
	switch {
	case len(q.Voters) == 0:
		p.Cause = "no leader of the quorum has answered in time"
		p.Fix = "check that a majority of its voters runs, unless this is a hosted service that ignores DescribeQuorum"
	case !q.Surveyed:
		p.Cause = "the quorum has no leader that this broker can reach"
		p.Command = advice.Command("cluster status")
		p = p.WithFix("either fewer than %d of its %d voters run, their CPUs or disks are overloaded, or the "+
			"network is cut; %s asks all brokers, and says what to do", majority, len(q.Voters), p.Command)
	case len(q.Voters)-len(q.Away) >= majority:
		p.Fix = "enough of the voters " + voters + " run, so check their logs, their CPU load, their disks and the " +
			"network between them"
	default:
		p.Fix = fmt.Sprintf("%d of the voters %s must run and reach each other; if they never will, see "+
			"gregor cluster recover --help", majority, voters)
	}
	return p
}
