package route

import (
	"path/filepath"
	"testing"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

func TestListeners(t *testing.T) {
	ctx := t.Context()
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	const path, stored = "/gregor/quorum/listeners", `{"listed:1":"OLD","recorded:1":"OLD","declared:1":"OLD","gone:1":"OLD"}`
	if err := metatree.Ensure(ctx, tree, path, []byte(stored)); err != nil {
		t.Fatal(err)
	}
	l := NewListeners("OWN", []string{"listed:1"})
	l.Follow(tree)
	l.Declare("listed:1", "WEAKER")
	l.Declare("declared:1", "NEW")
	l.Assume("assumed:1", "WEAKER")
	l.CaughtUp()

	addresses := []string{"assumed:1", "declared:1", "listed:1", "recorded:1"}
	if err := tree.Multi(ctx, l.Record(ctx, tree, addresses)...); err != nil {
		t.Fatal(err)
	}
	const want = `{"assumed:1":"OWN","declared:1":"NEW","listed:1":"OWN","recorded:1":"OLD"}`
	if got, _, err := tree.Get(ctx, path); string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	if ops := l.Record(ctx, tree, addresses); ops != nil {
		t.Errorf("an unchanged record is written again: %v", ops)
	}
}
