package integration_test

import (
	"fmt"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

// quorumLeader waits until a running node leads three voters.
func quorumLeader(t testing.TB, q *brokertest.Cluster) (leader *brokertest.Broker) {
	waittest.For(t, func() bool {
		for _, leader = range q.Running() {
			if got := scrape(t, leader); got["gregor_quorum_is_leader"] == 1 && got["gregor_quorum_voters"] == 3 {
				return true
			}
		}
		return false
	})
	return leader
}

func TestQuorumMetrics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, listenerKey, anyPort)
		leader := quorumLeader(t, q).NodeID()
		first, second := (leader+1)%3, (leader+2)%3
		up := func(id int32) (value float64, reported bool) {
			value, reported = scrape(t, quorumLeader(t, q))[fmt.Sprintf(`gregor_quorum_member_up{node="%d",role="voter"}`, id)]
			return value, reported
		}
		waittest.For(t, func() bool { value, _ := up(first); return value == 1 })

		q.Brokers[first].Kill()
		waittest.For(t, func() bool { value, reported := up(first); return reported && value == 0 })
		q.Brokers[second].Kill()
		waittest.For(t, func() bool { return scrape(t, q.Brokers[leader])["gregor_quorum_has_leader"] == 0 })
		expect(t, scrape(t, q.Brokers[leader]), map[string]float64{
			"gregor_quorum_is_leader": 0, "gregor_quorum_voters": 3, "gregor_quorum_observers": 0, "gregor_ready": 1,
		})
		q.Brokers[leader].Kill()
	})
}
