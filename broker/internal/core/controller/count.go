package controller

import (
	"context"
	"errors"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// PartitionCount is how many partitions a topic has, 0 when there is no such topic or it is being deleted.
//
// In a cluster it first catches up with the other brokers, because callers drop what they hold for a partition that
// is not counted.
func (c *Controller) PartitionCount(ctx context.Context, name string) (int, error) {
	if err := metatree.Sync(ctx, c.tree); err != nil {
		return 0, err
	}
	data, _, err := c.tree.Get(ctx, meta.TopicPath(name))
	if errors.Is(err, meta.ErrNoNode) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	_, _, err = c.tree.Get(ctx, meta.DeleteTopicPath(name))
	if !errors.Is(err, meta.ErrNoNode) {
		return 0, err
	}
	t, err := decodeTopic(name, data)
	return len(t.Partitions), err
}
