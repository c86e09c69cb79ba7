package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/meta"
)

// DeleteTopics marks topics for deletion, all in one step; an error says that none was marked. From then on Load shows them as Deleting, also
// after a crash, until CompleteDelete. Topics that do not exist or are marked already are passed over.
func (c *Controller) DeleteTopics(ctx context.Context, names []string) error {
	defer c.topicLocks.Lock(names...)()
	ops, err := opsFor(names, func(name string) ([]meta.Op, error) {
		there, err := c.exists(ctx, meta.TopicPath(name))
		if !there || err != nil {
			return nil, err
		}
		marked, err := c.exists(ctx, meta.DeleteTopicPath(name))
		if marked || err != nil {
			return nil, err
		}
		return []meta.Op{meta.CreateOp(meta.DeleteTopicPath(name), nil, meta.Persistent)}, nil
	})
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return nil
	}
	if err := c.multi(ctx, ops...); err != nil { // also when all are marked: it checks the seat, and data is removed next
		return fmt.Errorf("marking %d topics for deletion: %w", len(names), err)
	}
	return nil
}

// Remove removes a node that was left for the controller.
func (c *Controller) Remove(ctx context.Context, path string) error {
	return c.multi(ctx, meta.DeleteOp(path, meta.AnyVersion))
}

// CompleteDelete removes all that the tree has of topics whose replicas are gone, in one step for all. It may be repeated.
func (c *Controller) CompleteDelete(ctx context.Context, names ...string) error {
	defer c.topicLocks.Lock(names...)()
	ops, err := opsFor(names, func(name string) ([]meta.Op, error) { return c.removal(ctx, name) })
	if err != nil {
		return err
	}
	if len(ops) == 0 {
		return nil
	}
	if err := c.multi(ctx, ops...); err != nil {
		return fmt.Errorf("removing %d topics from the metadata: %w", len(names), err)
	}
	return nil
}

// removal is all that the tree has of a topic, to be removed: children before parents.
func (c *Controller) removal(ctx context.Context, name string) (ops []meta.Op, err error) {
	marked, err := c.exists(ctx, meta.DeleteTopicPath(name))
	if !marked || err != nil {
		return nil, err // the mark goes last: what has the name now is another topic
	}
	paths, err := c.existing(ctx, &Topic{Name: name})
	if err != nil {
		return nil, err
	}
	for _, path := range slices.Backward(paths) {
		ops = append(ops, meta.DeleteOp(path, meta.AnyVersion))
	}
	// Load finds the topic until its own node is gone: after a crash between two steps the next controller goes on.
	for _, path := range []string{meta.TopicConfigPath(name), meta.TopicPath(name), meta.DeleteTopicPath(name)} {
		there, err := c.exists(ctx, path)
		if err != nil {
			return nil, err
		}
		if there {
			ops = append(ops, meta.DeleteOp(path, meta.AnyVersion))
		}
	}
	return ops, nil
}

func (c *Controller) exists(ctx context.Context, path string) (bool, error) {
	_, _, err := c.tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return false, nil
	}
	return err == nil, err
}

// opsFor is what f says for each name, which is asked for many at a time, in the order of the names.
func opsFor(names []string, f func(name string) ([]meta.Op, error)) ([]meta.Op, error) {
	each := make([][]meta.Op, len(names))
	err := InParallel(len(names), func(i int) (err error) {
		each[i], err = f(names[i])
		return err
	})
	return slices.Concat(each...), err
}
