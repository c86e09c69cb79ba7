package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/meta"
)

// boundedTree takes no step of more than so many bytes, as ZooKeeper does.
type boundedTree struct {
	meta.Tree
	most int
}

func (b *boundedTree) Multi(ctx context.Context, ops ...meta.Op) error {
	size := 0
	for i := range ops {
		size += len(ops[i].Path()) + len(ops[i].Data())
	}
	if size > b.most {
		return fmt.Errorf("%d bytes: %w", size, meta.ErrTooLarge)
	}
	return b.Tree.Multi(ctx, ops...)
}

// TestLargeStepsAreDivided: topics with long configurations are made and deleted by as many steps as it takes on a shared tree.
func TestLargeStepsAreDivided(t *testing.T) {
	tree := &boundedTree{openTree(t, treeFile(t)), 20_000}
	conf := testConfig()
	conf.Shared = true
	c, err := Start(t.Context(), tree, conf)
	must(t, err)
	var topics []*Topic
	for n := range 40 {
		topics = append(topics, newTopic(fmt.Sprintf("t%02d", n), 1, map[string]string{"long": strings.Repeat("x", 5000)}))
	}
	must(t, c.store(t.Context(), topics...))
	if got := c.mustLoad(t); len(got) != 40 || got[39].Partitions[0].Leader != 1 || len(got[39].Config["long"]) != 5000 {
		t.Fatalf("%d topics", len(got))
	}
	var names []string
	for i := range topics {
		names = append(names, topics[i].Name)
	}
	must(t, c.DeleteTopics(t.Context(), names))
	tree.most = 500
	must(t, c.CompleteDelete(t.Context(), names...))
	if got := c.mustLoad(t); len(got) != 0 {
		t.Errorf("%d topics are left", len(got))
	}
	topics[0].Config = map[string]string{"long": strings.Repeat("x", 21_000)}
	if err := c.store(t.Context(), topics[0]); !errors.Is(err, meta.ErrTooLarge) {
		t.Errorf("a node that is too large by itself: %v", err)
	}
	if got := c.mustLoad(t); len(got) != 0 {
		t.Errorf("it left %d topics", len(got))
	}
}
