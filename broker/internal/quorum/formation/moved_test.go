//go:build !race

// These tests change the address of a peer while raft replicates to it. hashicorp/raft then replaces the peer under a
// lock that updateLastAppended does not take to read its ID. The ID stays the same, but the race detector reports it.

package formation

import (
	"context"
	"testing"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/testkit/waittest"
)

// move stops machines, and gives them the list and the addresses with a suffix.
func move(suffix string, machines ...*machine) {
	for _, m := range machines {
		m.kill()
		m.Address = m.Address[:1] + suffix
		m.Nodes = []string{"a" + suffix, "b" + suffix, "c" + suffix}
		m.Network = m.cluster.network.From(m.Address)
	}
}

func TestAllNodesMoveWhileStopped(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		before := c.a.self()
		move("2", c.a, c.b, c.c)
		c.a.launch().expectWaiting("has moved from a to a2, and finds no leader: start a majority")
		up(c.b)
		c.a.awaitReady()
		up(c.c)
		c.expectVoters(c.a, c.b, c.c)
		if c.a.self() != before {
			t.Errorf("member %v has become %v", before, c.a.self())
		}
	})
}

func TestNodeMovesWhileAnotherIsDown(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		move("2", c.a)
		c.b.write("/later") // so only b can be elected, and it has to find a
		c.c.kill()
		up(c.a)
		move("2", c.b)
		up(c.b)
		up(c.c) // knows neither of the new addresses
		c.expectVoters(c.a, c.b, c.c)
		move("", c.a, c.b)
		up(c.a, c.b)
		c.expectVoters(c.a, c.b, c.c)
	})
}

func TestOnlyRunningMembersGetADetour(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		quorum, member := c.c.member.Identity.Quorum, c.c.self()
		c.c.kill()
		c.a.write("/later")
		called := make(chan struct{}, 1)
		other := new(rpc.Mux)
		other.SetIdentity(quorum, member)
		other.Handle(rpc.AppendEntries, func(context.Context, rpc.Message) ([]byte, error) {
			select {
			case called <- struct{}{}:
			default:
			}
			return nil, rpc.ErrNotReady
		})
		c.network.Listen("x", other)
		isCalled := func(sender location) bool {
			sender.Address = "x"
			for _, address := range []string{"a", "b"} {
				ask(t.Context(), c.network.From("x"), address, greeting{Sender: sender})
			}
			pass(5 * time.Second)
			return len(called) > 0
		}
		for _, sender := range []location{
			{Quorum: rpc.Quorum{Cluster: "other"}, Member: member, Running: true},
			{Quorum: quorum, Member: rpc.Member{Node: member.Node, Directory: "other"}, Running: true},
			{Quorum: quorum, Member: member},
		} {
			if isCalled(sender) {
				t.Fatalf("%+v gets the messages of the voter", sender)
			}
		}
		if !isCalled(location{Quorum: quorum, Member: member, Running: true}) {
			t.Error("the voter itself is not called at its new address")
		}
	})
}

func TestRemovedNodeAsksMembersThatItDoesNotList(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.a.kill()
		moved := c.add("a2", "a2,b,c")
		moved.use(c.a.MetadataDir)
		up(moved)
		waittest.For(c.t, func() bool { return c.b.member.Node.Servers()[0].Address == "a2" })
		must(t, moved.member.Roster.Remove(t.Context(), 3))
		c.c.expectFailure("node 3 was removed")
		must(t, moved.member.Roster.Remove(t.Context(), 2))
		c.b.expectFailure("node 2 was removed")
	})
}
