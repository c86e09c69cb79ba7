package quorum

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

func TestSingleBrokerGrowsIntoACluster(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	nodes := newNodes(t, 3, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS")
	first, others := nodes[1], []*node{nodes[0], nodes[2]}
	first.list = nil
	start(first)
	records := newLedger(first)
	records.write(first)
	transact(ctx, records, first)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 1, 2, -1)
	admin := kadm.NewClient(client([]*node{first}))
	must(t, admin.CommitAllOffsets(ctx, "billing", offsets))
	first.gregor("user", "add", "alice", "--generate")
	_, err := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:alice").Topics(topic).Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	users, acls := first.gregor("user", "list"), first.gregor("acl", "list")
	first.Stop(t)

	first.list = nodes
	start(nodes...)
	stop := records.keepWriting(nodes...)
	first.expectHealthy("0 1 3")
	first.gregor("replicas", "3", "--yes")
	first.expectHealthy("0 1 3")
	first.Kill(t)
	records.write(others...)
	stop()
	transact(ctx, records, others...)

	records.verify(others...)
	committed, err := kadm.NewClient(client(others)).FetchOffsets(ctx, "billing")
	if got, _ := committed.Lookup(topic, 1); err != nil || got.At != 2 {
		t.Errorf("the committed offset is %+v: %v", got, err)
	}
	if got := others[0].gregor("user", "list") + others[1].gregor("acl", "list"); got != users+acls {
		t.Errorf("the users and ACLs are\n%s\nwant\n%s", got, users+acls)
	}
	first.list = nil
	first.launch().expectRefusal("--cluster")
}

// transact aborts one transaction and commits another.
func transact(ctx context.Context, records *ledger, nodes ...*node) {
	t := records.t
	t.Helper()
	cl := client(nodes, kgo.TransactionalID("checkout"))
	defer cl.Close()
	must(t, cl.BeginTransaction())
	must(t, cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("aborted")}).FirstErr())
	must(t, cl.EndTransaction(ctx, kgo.TryAbort))
	must(t, cl.BeginTransaction())
	must(t, records.send(ctx, cl))
	must(t, cl.EndTransaction(ctx, kgo.TryCommit))
}

func TestNodesAreAddedReplacedAndRemovedUnderLoad(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 4)
	a, b, c, d := nodes[0], nodes[1], nodes[2], nodes[3]
	a.list, b.list, c.list = nodes[:3], nodes[:3], nodes[:3]
	start(a, b, c)
	records := newLedger(a)
	stop := records.keepWriting(nodes...)

	start(d)
	a.expectHealthy("1 2 3 (4)")

	a.gregor("cluster", "drain", "1", "--yes")
	a.Stop(t)
	b.gregor("cluster", "remove", "1", "--yes")
	b.expectHealthy("2 3 4")
	a.launch().expectRefusal("node 1 was removed from the cluster")

	b.wipe()
	start(b)
	b.expectHealthy("2 3 4")

	c.Stop(t)
	backup := c.copyDir()
	start(c)
	c.expectHealthy("2 3 4")
	c.Kill(t)
	c.dir = backup
	start(c)
	c.expectHealthy("2 3 4")

	d.Kill(t) // what is read now has been copied to the two nodes that were replaced
	records.write(b, c)
	stop()
	records.verify(b, c)
}

func TestNodeMovesAndTheClusterShrinksToOne(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(a)
	records.write(nodes...)

	a.Stop(t)
	a.addr = harness.FreeAddr(t)
	start(a)
	a.expectHealthy("1 2 3")

	a.gregor("config", "set", "--topic", topic, "min.insync.replicas=1", "--yes")
	a.gregor("replicas", "1", "--yes")
	a.gregor("cluster", "drain", "2", "3", "--yes")
	c.Stop(t)
	a.gregor("cluster", "remove", "3", "--yes")
	a.gregor("cluster", "remove", "2", "--yes") // it must run, because it is half of the quorum
	b.expectRefusal("node 2 was removed from the cluster")
	a.expectHealthy("1")
	records.write(a)
	records.verify(a)
}
