package metanode_test

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openTree(t *testing.T) meta.Tree {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	must(t, err)
	t.Cleanup(func() { tree.Close() })
	return tree
}

// Later releases must read these nodes.
func TestStoredForm(t *testing.T) {
	tree, ctx := openTree(t), t.Context()
	all := []metanode.Tombstone{{Topic: "orders", ID: [16]byte{1}}}
	for range 2 { // the next controller repeats it
		ops, err := metanode.TombstoneOps(ctx, tree, 3, all)
		must(t, err)
		must(t, tree.Multi(ctx, ops...))
	}
	must(t, metanode.RecordBrokers(ctx, tree, func(context.Context) (map[int32]meta.BrokerNode, error) {
		return map[int32]meta.BrokerNode{3: {Rack: "a", Capabilities: []string{metanode.TombstoneCapability}}}, nil
	}))
	for path, want := range map[string]string{
		"/gregor/deleted-topics/3/AQAAAAAAAAAAAAAAAAAAAA": "orders",
		"/gregor/brokers": `{"3":{"rack":"a","capabilities":["tombstones"]}}`,
	} {
		if data, _, err := tree.Get(ctx, path); err != nil || string(data) != want {
			t.Errorf("%s has %q, %v", path, data, err)
		}
	}
	if got, err := metanode.Tombstones(ctx, tree, 3); err != nil || !slices.Equal(got, all) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestTombstoneOfATopicInUseIsRevoked(t *testing.T) {
	tree, ctx := openTree(t), t.Context()
	want := func(id byte, want bool) {
		t.Helper()
		if got, err := (metanode.Tombstone{Topic: "a", ID: [16]byte{id}}).Revoked(ctx, tree); err != nil || got != want {
			t.Errorf("id %d: revoked is %v, %v", id, got, err)
		}
	}
	want(1, false)
	node := meta.TopicNode{ID: [16]byte{1}, Replicas: meta.Replicas{0: {3}}}
	must(t, metatree.Ensure(ctx, tree, meta.TopicPath("a"), node.Encode()))
	want(1, true)
	want(2, false)
	must(t, metatree.Ensure(ctx, tree, meta.DeleteTopicPath("a"), nil))
	want(1, false)
}
