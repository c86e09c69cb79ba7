package controller

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/invariants"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

// retries is how often a change is planned anew when someone else changed the tree in between.
const retries = 3

// NewTopic is a topic to be created.
type NewTopic struct {
	Name string
	// Partitions and Replication are -1 for the default, and with an Assignment.
	Partitions  int32
	Replication int16
	// Assignment chooses the replicas by hand; empty leaves it to the planner.
	Assignment []Assignment
	// Config is the topic's own keys. A nil value is an error that is reported for the topic.
	Config map[string]*string
}

// Assignment is the replicas of one partition, the preferred leader first.
type Assignment struct {
	Partition int32
	Replicas  []int32
}

// CreateTopics stores the topics that plan returns, all in one step. An error says that none was stored.
//
// The function plan gets the existing topics that have one of the names, or collide with one. It is called again if
// someone else has created one of its topics meanwhile.
func (c *Controller) CreateTopics(
	ctx context.Context, names []string, plan func(rivals map[string]struct{}) ([]*Topic, error),
) error {
	defer c.topicLocks.Lock(names...)()
	for attempt := 1; ; attempt++ {
		rivals, err := c.rivals(ctx, names)
		if err != nil {
			return err
		}
		topics, err := plan(rivals)
		if err != nil {
			return err
		}
		err = c.write(ctx, topics)
		if err == nil {
			return nil
		}
		if !errors.Is(err, meta.ErrNodeExists) || attempt == retries {
			return fmt.Errorf("creating %d topics: %w", len(names), err)
		}
	}
}

// rivals returns the existing topics that have the names of new ones, or collide with them.
func (c *Controller) rivals(ctx context.Context, names []string) (map[string]struct{}, error) {
	next, err := metatree.Search(ctx, c.tree, meta.TopicsPath)
	if err != nil {
		return nil, err
	}
	found := map[string]struct{}{}
	for _, name := range names {
		if protocol.CheckTopicName(name) != nil {
			continue
		}
		if err := findSpellings(next, "", name, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// write makes the planned topics in one step.
func (c *Controller) write(ctx context.Context, topics []*Topic) error {
	var ops []meta.Op
	for _, t := range topics {
		config, err := c.configOp(ctx, t)
		if err != nil {
			return err
		}
		ops = append(ops, config,
			meta.CreateOp(meta.TopicPath(t.Name), encodeTopic(t), meta.Persistent),
			meta.CreateOp(meta.PartitionsPath(t.Name), nil, meta.Persistent))
		ops = c.appendPartitions(ops, t, 0)
	}
	if len(ops) == 0 {
		return nil
	}
	return c.multi(ctx, ops...)
}

// configOp writes the own keys of a new topic over whatever an older topic of that name may have left.
func (c *Controller) configOp(ctx context.Context, t *Topic) (meta.Op, error) {
	path := meta.TopicConfigPath(t.Name)
	_, version, err := c.tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return meta.CreateOp(path, meta.EncodeConfig(t.Config), meta.Persistent), nil
	}
	return meta.SetOp(path, meta.EncodeConfig(t.Config), version), err
}

// appendPartitions appends what makes the partitions of t from number first on.
func (c *Controller) appendPartitions(ops []meta.Op, t *Topic, first int) []meta.Op {
	for p := first; p < len(t.Partitions); p++ {
		if invariants.Enabled {
			t.Partitions[p].assertNew(t.Name, p)
		}
		t.Partitions[p].ControllerEpoch = c.Epoch()
		ops = append(ops,
			meta.CreateOp(meta.PartitionPath(t.Name, int32(p)), nil, meta.Persistent),
			meta.CreateOp(meta.PartitionStatePath(t.Name, int32(p)), c.encodeState(&t.Partitions[p]), meta.Persistent))
	}
	return ops
}
