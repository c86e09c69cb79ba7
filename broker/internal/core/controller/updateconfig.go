package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// updateAttempts limits how often UpdateConfig starts over. Each conflict means that another writer has succeeded.
const updateAttempts = 100

// ConfigUpdate is one attempt of UpdateConfig.
type ConfigUpdate struct {
	// Store replaces the keys of the node, unless the node or a topic that ReadTopic has read has changed since.
	Store func(keys map[string]string) error
	// ReadTopic returns the stored keys of a topic on which the change depends.
	ReadTopic func(topic string) (map[string]string, error)
}

// UpdateConfig changes the configuration node at path without losing what other brokers and tools write to it.
//
// It calls update with the stored keys, which update may modify. To write, update calls Store once and returns its
// error, if any. If another writer came first, Store fails and update is called again with the new keys, so update
// must have no lasting effect before Store succeeds. The keys are not checked. Storing keys for a topic that does not
// exist is an *Error.
func (c *Controller) UpdateConfig(ctx context.Context, path string, update func(map[string]string, ConfigUpdate) error) error {
	if err := c.SameCluster(ctx); err != nil {
		return err // in a tree that was emptied, every key would seem to be at its default
	}
	for range updateAttempts {
		stored, version, err := c.readConfig(ctx, path)
		if err != nil {
			return err
		}
		var guards []meta.Op
		read := func(topic string) (map[string]string, error) {
			other := meta.TopicConfigPath(topic)
			keys, version, err := c.readConfig(ctx, other)
			guards = append(guards, unchanged(other, version)...)
			return keys, err
		}
		conflict := false
		store := func(keys map[string]string) error {
			err := c.writeConfig(ctx, path, keys, version, guards...)
			conflict = errors.Is(err, meta.ErrBadVersion) || errors.Is(err, meta.ErrNodeExists) ||
				errors.Is(err, meta.ErrNoNode)
			return err
		}
		err = update(stored, ConfigUpdate{Store: store, ReadTopic: read})
		if !conflict {
			return err
		}
	}
	return refuse(kerr.RequestTimedOut, "Others changed %s %d times during this request; try again.", path, updateAttempts)
}

// unchanged returns operations that fail unless a node still has the given version, or is still missing for -1.
func unchanged(path string, version int32) []meta.Op {
	if version < 0 {
		return []meta.Op{meta.CreateOp(path, nil, meta.Persistent), meta.DeleteOp(path, meta.AnyVersion)}
	}
	return []meta.Op{meta.CheckOp(path, version)}
}

// confirmMissing returns meta.ErrNodeExists for a node that was only missing because this broker's reads lag.
func (c *Controller) confirmMissing(ctx context.Context, path string) error {
	if err := metatree.Sync(ctx, c.tree); err != nil {
		return fmt.Errorf("reading configuration %s: %w", path, err)
	}
	exists, err := c.exists(ctx, path)
	if exists {
		return meta.ErrNodeExists
	}
	return err
}

// writeConfig stores keys if the node still has the given version, which is -1 for a node that did not exist.
func (c *Controller) writeConfig(
	ctx context.Context, path string, keys map[string]string, version int32, guards ...meta.Op,
) error {
	ops := append(c.notice(path), guards...)
	if topic, ok := strings.CutPrefix(path, meta.TopicConfigPath("")); ok {
		exists, err := c.exists(ctx, meta.TopicPath(topic))
		if err != nil {
			return err
		}
		if !exists {
			return unknownTopic()
		}
		ops = append(ops, meta.CheckOp(meta.TopicPath(topic), meta.AnyVersion))
	}
	encode := meta.EncodeConfig
	if Groups.contains(path) {
		encode = metanode.EncodeGroupConfig
	}
	unused := len(keys) == 0 && (Groups.contains(path) || ClientMetrics.contains(path))
	switch {
	case unused && version < 0:
		return c.confirmMissing(ctx, path)
	case unused && !c.conf.Shared:
		// A shared tree keeps the node: one that is created again repeats its versions, which would hide a conflict.
		ops = append(ops, meta.DeleteOp(path, version))
	case version < 0:
		if err := c.makeParents(ctx, path); err != nil {
			return err
		}
		ops = append(ops, meta.CreateOp(path, encode(keys), meta.Persistent))
	default:
		ops = append(ops, meta.SetOp(path, encode(keys), version))
	}
	if err := c.change(ctx, ops...); err != nil {
		return fmt.Errorf("writing configuration %s: %w", path, err)
	}
	if c.conf.ObserveConfig != nil {
		_ = c.conf.ObserveConfig(ctx, path, keys, version+1) // the change is made, and the next read reports it again
	}
	return nil
}
