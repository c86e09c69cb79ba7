package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"gregor/internal/meta"
)

// TestTakenOverAlone: the leader dies, and this broker takes over. Nobody follows it, so that the others in sync are not.
func TestTakenOverAlone(t *testing.T) {
	tree := openTree(t, treeFile(t))
	conf := testConfig()
	conf.MaxReplication = 1
	c, err := Start(t.Context(), tree, conf)
	must(t, err)
	state := meta.PartitionState{ControllerEpoch: 1, Leader: 2, ISR: []int32{2, 1, 3}}
	must(t, tree.Multi(t.Context(), meta.CreateOp(meta.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[2,1,3]}}`), meta.Persistent),
		meta.CreateOp(meta.PartitionsPath("a"), nil, meta.Persistent), meta.CreateOp(meta.PartitionPath("a", 0), nil, meta.Persistent),
		meta.CreateOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.Persistent)))
	topics := c.mustLoad(t)
	_, err = c.ElectLeaders(t.Context(), topics, []int32{1, 3}, nil)
	must(t, err)
	if p := topics[0].Partitions[0]; fmt.Sprint(p.Leader, p.ISR) != "1 [1]" {
		t.Errorf("leader and in-sync replicas %d %v, want 1 [1]", p.Leader, p.ISR)
	}
}

type counting struct {
	meta.Tree
	calls atomic.Int32
}

func (c *counting) Get(ctx context.Context, path string) ([]byte, int32, error) {
	c.calls.Add(1)
	return c.Tree.Get(ctx, path)
}

func (c *counting) Children(ctx context.Context, path string) ([]string, error) {
	c.calls.Add(1)
	return c.Tree.Children(ctx, path)
}

// TestUnbornCostsNothing: a partition whose replicas never lived stays without a state. The other topics are not read again for it, one after the other.
func TestUnbornCostsNothing(t *testing.T) {
	tree := &counting{Tree: openTree(t, treeFile(t))}
	conf := testConfig()
	conf.Shared = true
	c, err := Start(t.Context(), tree, conf)
	must(t, err)
	for i := range 100 {
		c.mustCreate(t, fmt.Sprint("t", i), 1)
	}
	load := func() int32 {
		before := tree.calls.Load()
		c.mustLoad(t)
		return tree.calls.Load() - before
	}
	load()
	calm := load()
	must(t, tree.Multi(t.Context(), meta.CreateOp(meta.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[8]}}`), meta.Persistent)))
	load()
	if got := load(); got > calm+20 {
		t.Errorf("a look at 100 topics is %d calls, and %d with one more that waits for its broker", calm, got)
	}
}

// TestDeletionCutInTwo: a controller dies between two steps of a large deletion. The next finds what is left by the topic's own node.
func TestDeletionCutInTwo(t *testing.T) {
	c := startOn(t, openTree(t, treeFile(t)))
	c.mustCreate(t, "a", 1)
	must(t, c.DeleteTopics(t.Context(), []string{"a"}))
	ops, err := c.removal(t.Context(), "a")
	must(t, err)
	last := ops[len(ops)-2:]
	if last[0].Path() != meta.TopicPath("a") || last[1].Path() != meta.DeleteTopicPath("a") {
		t.Errorf("the last to go are %s and %s, not the topic and its mark", last[0].Path(), last[1].Path())
	}
}
