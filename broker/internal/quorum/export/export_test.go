package export

import (
	"context"
	"errors"
	"slices"
	"testing"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
)

func expect(t *testing.T, r Result, needed int, candidates ...int32) {
	t.Helper()
	if r.Needed != needed || !slices.Equal(r.Candidates, candidates) {
		t.Fatalf("needs %d of %v, want %d of %v", r.Needed, r.Candidates, needed, candidates)
	}
}

func TestNewestLogOfAMajorityIsCopied(t *testing.T) {
	nodes, target := threeNodes(t), newMemoryTree()
	for range 2 { // a node counts once
		expect(t, nodes[0].run(t, target), 1, 2, 3)
	}
	expect(t, nodes[1].run(t, target), 0, 3)
	if !usable(t, target) || !nodes[1].isIn(t, target) {
		t.Fatal("ZooKeeper does not have the tree of the later term")
	}
	if data, _, err := target.Get(t.Context(), GenerationPath); err != nil || string(data) != "1" {
		t.Errorf("generation %q, %v", data, err)
	}
	before := target.machine.Applied()
	if r := nodes[2].run(t, target); !r.Earlier || target.machine.Applied() != before {
		t.Errorf("a late node gets %+v, or writes to a ZooKeeper that may be in use", r)
	}
}

func TestPlanPredictsRunAndChangesNothing(t *testing.T) {
	nodes, target := threeNodes(t), newMemoryTree()
	for _, n := range []*node{nodes[1], nodes[0], nodes[2]} {
		before := target.machine.Applied()
		planned, err := n.export(target).Plan(t.Context())
		if must(t, err); n.frozen || target.machine.Applied() != before {
			t.Fatal("Plan changed something")
		}
		r := n.run(t, target)
		expect(t, planned, r.Needed, r.Candidates...)
		if planned.Earlier != r.Earlier || (planned.Plan == nil) != (r.Plan == nil) {
			t.Errorf("planned %+v, got %+v", planned, r)
		}
	}
}

func TestOnlyVotersOfTheNewestLogCount(t *testing.T) {
	target := newMemoryTree()
	grown := append(voters(1, 2, 3, 4, 5), rpc.Server{Member: member(6)})
	newest := newNode(t, 1, Position{1, 9}, grown, "a")
	replaced := newNode(t, 3, Position{1, 5}, voters(1, 2, 3))
	replaced.Self.Directory = "its old disk"
	expect(t, newest.run(t, target), 2, 2, 3, 4, 5)
	expect(t, replaced.run(t, target), 2, 2, 3, 4, 5)
	expect(t, newNode(t, 6, Position{1, 9}, grown, "a").run(t, target), 2, 2, 3, 4, 5)
	expect(t, newNode(t, 2, Position{1, 5}, voters(1, 2, 3)).run(t, target), 1, 3, 4, 5)
	expect(t, newNode(t, 4, Position{1, 8}, grown).run(t, target), 0, 3, 5)
	if !newest.isIn(t, target) {
		t.Error("an older log was copied")
	}
}

func TestNodeWithAnEmptyLog(t *testing.T) {
	nodes, target := threeNodes(t), newMemoryTree()
	nodes[0].End, nodes[0].Servers, nodes[0].Tree = Position{}, nil, newMemoryTree()
	expect(t, nodes[0].run(t, target), 1)
	expect(t, nodes[1].run(t, target), 0, 3)
}

func TestLaterGenerationDisplacesAnEarlierOne(t *testing.T) {
	nodes, target := threeNodes(t), newMemoryTree()
	nodes[2].run(t, target)
	recovered := newNode(t, 1, Position{1, 2}, voters(1, 3), "recovered")
	recovered.Quorum.Generation++
	expect(t, recovered.run(t, target), 1, 3)
	if _, err := nodes[1].export(target).Run(t.Context()); !errors.Is(err, metamove.ErrConflict) || nodes[1].frozen {
		t.Errorf("during the export, the earlier generation gets %v", err)
	}
	rejoined := &node{Log: recovered.Log}
	rejoined.Self = member(3)
	expect(t, rejoined.run(t, target), 0)
	if _, err := nodes[1].export(target).Run(t.Context()); !errors.Is(err, metamove.ErrOld) || !recovered.isIn(t, target) {
		t.Errorf("after the export, the earlier generation gets %v", err)
	}
}

func TestRefusalsFreezeAndWriteNothing(t *testing.T) {
	errBusy := errors.New("brokers are registered")
	for name, c := range map[string]struct {
		prepare func(*testing.T, *Export)
		want    error
	}{
		"brokers run": {func(_ *testing.T, e *Export) { e.Idle = func(context.Context) error { return errBusy } }, errBusy},
		"another cluster": {func(t *testing.T, e *Export) {
			other := meta.CreateOp(meta.ClusterIDPath, meta.EncodeClusterID("ABCDEFGHIJKLMNOPQRSTUV"), meta.Persistent)
			must(t, meta.EnsureRoot(t.Context(), e.Target, other))
		}, metamove.ErrConflict},
		"other topics": {func(t *testing.T, e *Export) {
			must(t, meta.EnsureRoot(t.Context(), e.Target, meta.CreateOp(meta.TopicPath("x"), nil, meta.Persistent)))
		}, metamove.ErrConflict},
		"another recovery": {func(t *testing.T, e *Export) {
			other := threeNodes(t)[1]
			other.Quorum.Founder = "dir2"
			other.run(t, e.Target)
		}, metamove.ErrConflict},
		"a later format": {func(t *testing.T, e *Export) {
			must(t, (&ledger{Format: ledgerFormat + 1, version: absent}).save(t.Context(), e.Target))
		}, meta.ErrBadNode},
	} {
		n, target := threeNodes(t)[0], newMemoryTree()
		e := n.export(target)
		c.prepare(t, e)
		before := target.machine.Applied()
		if _, err := e.Run(t.Context()); !errors.Is(err, c.want) || n.frozen || target.machine.Applied() != before {
			t.Errorf("%s: got %v, frozen %v, %d writes", name, err, n.frozen, target.machine.Applied()-before)
		}
	}
}
