package export

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const clusterID = "abcdefghijklmnopqrstuv"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memoryTree stands in for ZooKeeper. It is not safe for concurrent writes.
type memoryTree struct {
	meta.Tree
	machine *state.Machine
}

func newMemoryTree() *memoryTree {
	m := state.New()
	m.Apply(1, state.BeginSession(member(0), 1))
	return &memoryTree{m.ReadOnly(), m}
}

func (m *memoryTree) Multi(_ context.Context, ops ...meta.Op) error {
	index := m.machine.Applied() + 1
	entry, err := state.Multi(1, index, index, ops)
	if err != nil {
		return err
	}
	return m.machine.Apply(index, entry).Err
}

func member(id int32) rpc.Member { return rpc.Member{Node: id, Directory: fmt.Sprint("dir", id)} }

func voters(ids ...int32) (servers []rpc.Server) {
	for _, id := range ids {
		servers = append(servers, rpc.Server{Member: member(id), Voter: true})
	}
	return servers
}

// node is a stopped node.
type node struct {
	Log
	frozen bool
}

// newNode returns a node whose tree has the given topics, each with a setting too large to share a step with another.
func newNode(t *testing.T, id int32, end Position, servers []rpc.Server, topics ...string) *node {
	t.Helper()
	tree := newMemoryTree()
	must(t, meta.EnsureRoot(t.Context(), tree,
		meta.CreateOp(meta.ClusterIDPath, meta.EncodeClusterID(clusterID), meta.Persistent)))
	for _, name := range topics {
		must(t, tree.Multi(t.Context(),
			meta.CreateOp(meta.TopicPath(name), fmt.Append(nil, end), meta.Persistent),
			meta.CreateOp("/config/topics/"+name, make([]byte, 130<<10), meta.Persistent)))
	}
	q := rpc.Quorum{Cluster: clusterID, Generation: 1, Founder: "dir1"}
	return &node{Log: Log{Quorum: q, Self: member(id), End: end, Servers: servers, Tree: tree}}
}

// threeNodes returns nodes with diverged logs. Node 1 was a leader that could not commit its last entries. Node 2 has
// the committed topic "kept", and so has node 3, which also has one entry that was not committed.
func threeNodes(t *testing.T) []*node {
	all := voters(1, 2, 3)
	return []*node{
		newNode(t, 1, Position{Term: 1, Index: 30}, all, "old", "lost"),
		newNode(t, 2, Position{Term: 2, Index: 20}, all, "old", "kept"),
		newNode(t, 3, Position{Term: 2, Index: 21}, all, "kept", "late"),
	}
}

func (n *node) export(target meta.Tree) *Export {
	return &Export{
		Log: n.Log, Target: target, To: "ZooKeeper",
		Idle:   func(context.Context) error { return nil },
		Freeze: func() error { n.frozen = true; return nil },
		Thaw:   func() error { n.frozen = false; return nil },
	}
}

func (n *node) run(t *testing.T, target meta.Tree) Result {
	t.Helper()
	r, err := n.export(target).Run(t.Context())
	must(t, err)
	return r
}

// usable reports whether a broker with data would start on the tree.
func usable(t *testing.T, tree meta.Tree) bool {
	t.Helper()
	exists := func(path string) bool {
		_, _, err := tree.Get(t.Context(), path)
		if !errors.Is(err, meta.ErrNoNode) {
			must(t, err)
		}
		return err == nil
	}
	return exists(meta.ClusterIDPath) && !exists(metamove.MovedPath) && !exists(metamove.UnfinishedPath)
}

func content(t *testing.T, tree meta.Tree) []metamove.Node {
	t.Helper()
	nodes, err := metamove.Read(t.Context(), tree)
	must(t, err)
	return slices.DeleteFunc(nodes, func(n metamove.Node) bool { return n.Path == GenerationPath || n.Path == "/gregor" })
}

func (n *node) isIn(t *testing.T, tree meta.Tree) bool {
	t.Helper()
	return slices.EqualFunc(content(t, n.Tree), content(t, tree), func(a, b metamove.Node) bool {
		return a.Path == b.Path && bytes.Equal(a.Data, b.Data)
	})
}

// checkInvariant is for the nodes of threeNodes: if brokers start on ZooKeeper, the quorum has no majority, and
// ZooKeeper has the whole tree of a node that has every committed entry.
func checkInvariant(t *testing.T, nodes []*node, target meta.Tree, when string) {
	t.Helper()
	if !usable(t, target) {
		return
	}
	if free := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.frozen }); len(free) > 1 {
		t.Fatalf("%s: brokers start on ZooKeeper, and %d nodes start on the quorum", when, len(free))
	}
	if !nodes[1].isIn(t, target) && !nodes[2].isIn(t, target) {
		t.Fatalf("%s: brokers start on a ZooKeeper that lacks committed changes, or mixes two logs", when)
	}
}

func emptyTarget(*testing.T) meta.Tree { return newMemoryTree() }

// movedTarget is the ZooKeeper that the cluster came from.
func movedTarget(t *testing.T) meta.Tree {
	tree := newNode(t, 0, Position{}, nil, "old", "deleted").Tree
	must(t, tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent),
		meta.CreateOp(metamove.MovedPath, []byte(From), meta.Persistent)))
	return tree
}
