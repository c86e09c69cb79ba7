package quorum

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// runAlone runs the node as a single broker, and stops it with records in its directory.
func (n *node) runAlone() *ledger {
	list := n.list
	n.list = nil
	start(n)
	records := newLedger(n)
	records.write(n)
	n.Stop(n.t)
	n.list = list
	return records
}

func TestWrongListsFormNoCluster(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 4)
	a, b, c, d := nodes[0], nodes[1], nodes[2], nodes[3]
	a.list, b.list, d.list = nodes[:3], nodes[:3], nodes[:3]
	d.launch().expectRefusal("not in --cluster")
	a.launch()
	b.launch().expectLog("no answer from " + c.addr)
	c.launch()
	for _, n := range nodes[:3] {
		n.expectLog("a new cluster needs the same list on every node")
		n.expectNoQuorumDirectory()
	}

	c.Stop(t)
	c.list = nodes[:3]
	start(c)
	a.AwaitReady(t)
	a.expectHealthy("1 2 3")
	kill(a, b)
}

func TestOneNodeUnderTwoNamesFormsNoCluster(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	alias := &node{addr: strings.Replace(nodes[1].addr, "127.0.0.1", "localhost", 1)}
	for _, n := range nodes {
		n.list = append(nodes[:2:2], alias)
		n.launch()
	}
	for _, n := range nodes {
		n.expectRefusal("are the same node: list each node once")
		n.expectNoQuorumDirectory()
	}
}

func TestTwoNodesWithDataFormNoCluster(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	a.runAlone()
	records := b.runAlone()
	for _, n := range nodes {
		n.launch()
	}
	const fix = "keep one, and start the others with empty data directories"
	a.expectRefusal(fix)
	b.expectRefusal(fix)
	for _, n := range nodes {
		n.expectNoQuorumDirectory()
	}

	b.list = nil
	start(b)
	records.verify(b)
	c.expectLog(b.addr + " is not a node of a cluster")
}

func TestLogsWithoutMetadataFormNoCluster(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	nodes[1].runAlone()
	must(t, os.Remove(filepath.Join(nodes[1].dir, "gregor-meta.db"))) // what is left is what a broker on ZooKeeper has
	for _, n := range nodes {
		n.launch()
	}
	nodes[1].expectRefusal("no listed node has its metadata", "gregor data meta import")
	for _, n := range nodes {
		n.expectNoQuorumDirectory()
	}
}

func TestForeignAndCopiedDataDoesNotJoin(t *testing.T) {
	t.Parallel()
	ours, theirs := newNodes(t, 3), newNodes(t, 3)
	start(theirs...)
	kill(theirs...)
	start(ours...)
	records := newLedger(ours[0])
	records.write(ours...)

	stranger := theirs[0]
	stranger.list = append(ours[:3:3], stranger)
	stranger.launch().expectRefusal("belongs to cluster", "correct --cluster or the data directory")
	stranger.wipe()
	stranger.runAlone()
	stranger.launch().expectRefusal("belongs to cluster", "correct --cluster or the data directory")
	stranger.expectNoQuorumDirectory()

	ours[1].Stop(t)
	stranger.dir = ours[1].copyDir()
	start(ours[1])
	stranger.launch().expectRefusal("node 2 is already running at " + ours[1].addr)
	stranger.wipe()
	stranger.set = append(stranger.set, "node.id=3")
	stranger.launch().expectRefusal("node id 3 is in use by the running node at " + ours[2].addr)

	ours[0].expectHealthy("1 2 3")
	records.verify(ours...)
}

func TestWithoutAMajorityChangesFailAndWipedNodesWait(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(a)
	records.write(nodes...)
	a.expectHealthy("1 2 3")
	kill(b, c)
	// Any node can become the first controller. None can replace it without a majority, so commands still go there.
	want := "majority"
	if strings.Contains(b.Log()+c.Log(), "this broker is the controller") {
		want += "|broker [23] does not answer"
	}
	b.wipe()
	c.wipe()
	b.launch()
	c.launch()
	for _, n := range []*node{b, c} {
		n.expectLog("has no leader", "gregor cluster recover")
		n.expectNoQuorumDirectory()
	}
	// Only now, because a change that reaches a leader's log takes effect in a recovery although it has failed.
	_, err := a.try("topic", "create", "other")
	if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Errorf("creating a topic: got %v, want an error that matches %q", err, want)
	}

	a.Kill(t)
	a.recover()
	start(a)
	a.expectHealthy("1 2 3")
	records.write(a)
	records.verify(a)
	kill(b, c)
}
