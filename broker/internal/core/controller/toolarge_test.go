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
	var topics []NewTopic
	for n := range 40 {
		topics = append(topics, NewTopic{Name: fmt.Sprintf("t%02d", n), Partitions: 1, Replication: 1, Config: given(map[string]string{"long": strings.Repeat("x", 5000)})})
	}
	res, err := c.CreateTopics(t.Context(), topics, false)
	must(t, err)
	for i := range res {
		if res[i].Err != nil {
			t.Fatalf("%s: %v", res[i].Topic.Name, res[i].Err)
		}
	}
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
	topics[0].Config = given(map[string]string{"long": strings.Repeat("x", 21_000)})
	if _, err := c.CreateTopics(t.Context(), topics[:1], false); !errors.Is(err, meta.ErrTooLarge) {
		t.Errorf("a node that is too large by itself: %v", err)
	}
	if got := c.mustLoad(t); len(got) != 0 {
		t.Errorf("it left %d topics", len(got))
	}
}
