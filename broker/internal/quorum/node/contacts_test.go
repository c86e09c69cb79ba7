package node_test

import (
	"testing"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

func TestLeaderThatLosesLargeMessagesIsReplaced(t *testing.T) {
	for name, outgoing := range map[string]bool{"outgoing": true, "incoming": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				leader, sound := c.Leader(), c.Followers()
				broken := quorumtest.Address(leader)
				c.Network.Intercept(func(from, to string, m rpc.Message) quorumtest.Fate {
					affected := outgoing && from == broken || !outgoing && to == broken
					return quorumtest.Fate{LoseRequest: affected && len(m.Body) > 1400}
				})
				pass(8 * sessionTimeout)
				if c.Node(sound[0]).HasSession(leader) {
					t.Error("the broken node has a session")
				}
				for _, id := range sound {
					must(t, c.Node(id).Multi(t.Context(), meta.CreateOp(ephemeral(id), make([]byte, 5000), meta.Ephemeral)))
				}
			})
		})
	}
}
