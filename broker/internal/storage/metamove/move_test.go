package metamove

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"gregor/internal/meta"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// place is a tree with its name.
type place struct {
	meta.Tree
	name string
}

func open(t *testing.T) *place {
	t.Helper()
	file := filepath.Join(t.TempDir(), meta.FileName)
	tree, err := meta.OpenLocal(file)
	must(t, err)
	t.Cleanup(func() { must(t, tree.Close()) })
	return &place{tree, file}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, tree meta.Tree, nodes ...string) {
	t.Helper()
	var ops []meta.Op
	for _, n := range nodes {
		path, data, _ := strings.Cut(n, "=")
		kind := meta.Persistent
		if strings.HasPrefix(path, "!") {
			path, kind = path[1:], meta.Ephemeral
		}
		ops = append(ops, meta.CreateOp(path, []byte(data), kind))
	}
	must(t, tree.Multi(t.Context(), ops...))
}

// cluster is a tree with something of everything.
func cluster(t *testing.T) *place {
	t.Helper()
	tree := plainCluster(t)
	put(t, tree, "/gregor", "/gregor/features={}", "/gregor/quorum", "/gregor/quorum/removed=x")
	return tree
}

// plainCluster is one without nodes of our own.
func plainCluster(t *testing.T) *place {
	t.Helper()
	tree := open(t)
	must(t, meta.EnsureRoot(t.Context(), tree,
		meta.CreateOp(meta.ControllerEpochPath, meta.EncodeEpoch(7), meta.Persistent),
		meta.CreateOp(meta.ClusterIDPath, meta.EncodeClusterID("abcdefghijklmnopqrstuv"), meta.Persistent)))
	put(t, tree, "!/brokers/ids/1=x", "!/controller=x", "/brokers/topics/a=A", "/brokers/topics/a/partitions", "/brokers/topics/a/partitions/0", "/brokers/topics/a/partitions/0/state=S",
		"/config/topics/a=C", "/config/users/\u00fc=\x00\xff", "/config/changes/config_change_0000000001=x", "/admin/delete_topics/a",
		"/consumers/g", "/consumers/g/ids", "/consumers/g/ids/c=x", "/consumers/g/owners", "/consumers/g/owners/a", "/consumers/g/owners/a/0=x", "/consumers/g/offsets", "/consumers/g/offsets/a", "/consumers/g/offsets/a/0=5")
	return tree
}

func text(nodes []Node) string {
	var b strings.Builder
	for _, n := range nodes {
		fmt.Fprintf(&b, "%s=%q\n", n.Path, n.Data)
	}
	return b.String()
}

func nodesOf(t *testing.T, tree meta.Tree) []Node {
	t.Helper()
	nodes, err := Read(t.Context(), tree)
	must(t, err)
	return nodes
}

func TestReadLeavesSessionsOut(t *testing.T) {
	got := text(nodesOf(t, cluster(t)))
	for _, path := range []string{"/brokers/ids/1=", "/controller=", "/consumers/g/ids/c", "/consumers/g/owners/a", "config_change_", "/gregor/quorum"} {
		if strings.Contains(got, path) {
			t.Errorf("%s is moved", path)
		}
	}
	for _, n := range []string{"/config/users/\u00fc=\"\\x00\\xff\"\n", "/consumers/g/offsets/a/0=\"5\"\n", "/admin/delete_topics/a=", "/gregor/features=\"{}\"\n", "/brokers/topics/a/partitions/0/state=\"S\"\n", "/brokers/ids=\"\"\n"} {
		if !strings.Contains(got, n) {
			t.Errorf("%s is not moved", n)
		}
	}
}

// TestMove goes there and, after changes, back, in one step and in several.
func TestMove(t *testing.T) {
	for _, oneStep := range []bool{true, false} {
		move(t, plainCluster(t), open(t), oneStep)
		a, b := cluster(t), open(t)
		move(t, a, b, oneStep)
		if got, want := text(nodesOf(t, b)), text(nodesOf(t, a)); got != want {
			t.Fatalf("moved\n%s\nis\n%s", want, got)
		}
		if to, err := Moved(t.Context(), a); err != nil || to != b.name {
			t.Errorf("marked %q, %v", to, err)
		}
		put(t, b, "/brokers/topics/b=B", "/config/topics/b=C")
		must(t, b.Multi(t.Context(), meta.DeleteOp("/brokers/topics/a/partitions/0/state", meta.AnyVersion), meta.SetOp("/config/topics/a", []byte("new"), meta.AnyVersion)))
		want := text(nodesOf(t, b))
		p := move(t, b, a, oneStep)
		if got := text(nodesOf(t, a)); got != want || p.Changes() != 4 || p.Topics != 2 {
			t.Errorf("moved back\n%s\nis\n%s; %+v", want, got, p)
		}
		if to, err := Moved(t.Context(), a); err != nil || to != "" {
			t.Errorf("still marked %q, %v", to, err)
		}
	}
}

// mover is a move between trees that no broker uses.
func mover(from, to *place, oneStep bool) *Move {
	return &Move{Source: from, Target: to, From: from.name, To: to.name, OneStep: oneStep, Idle: func(context.Context) error { return nil }}
}

func move(t *testing.T, from, to *place, oneStep bool) *Plan {
	t.Helper()
	m := mover(from, to, oneStep)
	p, err := m.Carry(t.Context())
	must(t, err)
	if runs(t, from) || !runs(t, to) {
		t.Error("a broker would start on what was moved away, or not on what has come")
	}
	if again, err := m.Carry(t.Context()); err != nil || again.Changes() != 0 || !again.Done || again.ClusterID != p.ClusterID {
		t.Errorf("a second time it is %+v, %v", again, err)
	}
	return p
}

// runs says whether a broker would start on a tree.
func runs(t *testing.T, tree meta.Tree) bool {
	t.Helper()
	to, err := Moved(t.Context(), tree)
	must(t, err)
	from, err := Unfinished(t.Context(), tree)
	must(t, err)
	_, _, err = tree.Get(t.Context(), meta.ClusterIDPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		t.Fatal(err)
	}
	return err == nil && to == "" && from == ""
}

func TestConflicts(t *testing.T) {
	a, b := cluster(t), cluster(t)
	must(t, b.Multi(t.Context(), meta.SetOp("/config/topics/a", []byte("other"), meta.AnyVersion)))
	if _, err := mover(a, b, false).Plan(t.Context()); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), "/config/topics/a") {
		t.Errorf("another configuration: %v", err)
	}
	if _, err := mover(open(t), b, false).Plan(t.Context()); !errors.Is(err, ErrNoCluster) {
		t.Errorf("an empty source: %v", err)
	}
	other := open(t)
	put(t, other, "/cluster", "/cluster/id="+string(meta.EncodeClusterID("another")))
	put(t, other, markParent, MovedPath+"=away")
	if _, err := mover(a, other, false).Plan(t.Context()); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), "another") {
		t.Errorf("another cluster that was moved: %v", err)
	}
	// Numbers that grow are no conflict.
	c := cluster(t)
	must(t, c.Multi(t.Context(), meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(3), meta.AnyVersion)))
	if p, err := mover(a, c, false).Plan(t.Context()); err != nil || len(p.Set) != 1 {
		t.Errorf("an older controller epoch: %+v, %v", p, err)
	}
	must(t, c.Multi(t.Context(), meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(9), meta.AnyVersion)))
	if p, err := mover(a, c, false).Plan(t.Context()); err != nil || p.Changes() != 0 {
		t.Errorf("a newer controller epoch: %+v, %v", p, err)
	}
}
