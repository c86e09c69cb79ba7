package metamove

import (
	"context"
	"strings"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// TestGeneratedIDs: an id that a broker got in the cluster is not given to another after a move, there and back.
func TestGeneratedIDs(t *testing.T) {
	from := plainCluster(t)
	must(t, meta.EnsureRoot(t.Context(), from))
	next := func(tree meta.Tree) int32 {
		t.Helper()
		id, err := controller.NextBrokerID(t.Context(), tree, 1000)
		must(t, err)
		return id
	}
	next(from)
	last := next(from)
	first, second := open(t), open(t)
	move(t, from, first, false)
	move(t, first, second, false)
	for _, way := range [][2]*place{{second, first}, {first, second}} {
		if id := next(way[0]); id <= last {
			t.Errorf("%s gives %d, and %d was given before", way[0].name, id, last)
		} else {
			last = id
		}
		move(t, way[0], way[1], true)
	}
}

// small is a tree that takes steps of a MiB, as ZooKeeper.
type small struct{ meta.Tree }

func (s small) Multi(ctx context.Context, ops ...meta.Op) error {
	size := 0
	for i := range ops {
		size += len(ops[i].Path()) + len(ops[i].Data()) + 128
	}
	if size > 1<<20-1-4<<10 {
		return meta.ErrTooLarge
	}
	return s.Tree.Multi(ctx, ops...)
}

// TestLargeNode: a node that fits into a step of its own can be moved, whatever is beside it.
func TestLargeNode(t *testing.T) {
	from := plainCluster(t)
	put(t, from, "/config/clients/a="+strings.Repeat("a", 200<<10), "/config/clients/b="+strings.Repeat("b", 900<<10))
	to := open(t)
	to.Tree = small{to.Tree}
	move(t, from, to, false)
}
