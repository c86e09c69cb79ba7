package formation

import (
	"context"
	"testing"
	"time"

	"gregor/broker/internal/core/metanode"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestQuorumSurvivesTheRackThatFoundedIt(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,b,c,d")
		up(d)
		must(t, metanode.RecordBrokers(t.Context(), d.member.Node, func(context.Context) (map[int32]meta.BrokerNode, error) {
			return map[int32]meta.BrokerNode{1: {Rack: "x"}, 2: {Rack: "x"}, 3: {Rack: "y"}, 4: {Rack: "z"}}, nil
		}))
		pass(15 * time.Second)
		c.expectVoters(c.a, c.c, d)
		c.a.kill()
		c.b.kill()
		waittest.For(c.t, func() bool { return d.member.Roster.Local().Leader > 2 })
		d.write("/written")
	})
}
