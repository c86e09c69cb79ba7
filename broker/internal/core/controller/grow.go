package controller

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
)

// GrowTopic has plan append partitions to the stored topic, stores those, and returns the topic as it is then. With
// validateOnly nothing is written. A topic that does not exist is an *Error.
func (c *Controller) GrowTopic(ctx context.Context, name string, validateOnly bool, plan func(*Topic) error) (Topic, error) {
	defer c.topicLocks.Lock(name)()
	data, version, err := c.tree.Get(ctx, meta.TopicPath(name))
	if errors.Is(err, meta.ErrNoNode) {
		return Topic{}, unknownTopic()
	}
	if err != nil {
		return Topic{}, err
	}
	t, err := decodeTopic(name, data)
	if err != nil {
		return Topic{}, err
	}
	first := len(t.Partitions)
	// All that is read is read before anything is written, so that an error means that nothing was.
	if err := c.loadOld(ctx, &t); err != nil {
		return Topic{}, err
	}
	if err := plan(&t); err != nil || validateOnly {
		return t, err
	}
	ops := []meta.Op{meta.SetOp(meta.TopicPath(name), encodeTopic(&t), version)}
	if err := c.multi(ctx, c.appendPartitions(ops, &t, first)...); err != nil {
		return Topic{}, fmt.Errorf("adding partitions to topic %s: %w", name, err)
	}
	t.version = version + 1
	return t, nil
}

// loadOld reads what the tree has of the partitions and the configuration.
func (c *Controller) loadOld(ctx context.Context, t *Topic) error {
	err := InParallel(len(t.Partitions), func(p int) error {
		if err := c.loadState(ctx, t, p); !errors.Is(err, meta.ErrNoNode) { // none of its replicas has lived yet
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	t.Config, _, err = c.readConfig(ctx, meta.TopicConfigPath(t.Name))
	return err
}

func unknownTopic() *Error {
	return refuse(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
}
