package metanode

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// A tombstone records a topic that was deleted while a broker with replicas of it was down. The controller writes it
// before it removes the topic from the metadata. The broker deletes the directories with that topic id, and then the
// tombstone. A topic that the metadata merely lacks proves nothing, because the metadata may have been restored.

// TombstoneCapability is what a broker that acts on its tombstones registers; see meta.BrokerNode.
const TombstoneCapability = "tombstones"

// TieredStorage takes the place of a broker's id for the tombstones by which remote segments are deleted.
const TieredStorage = -1

// Tombstone names a deleted topic.
type Tombstone struct {
	Topic string
	ID    [16]byte
}

// TombstonesPath returns the node whose children are a broker's tombstones. Each is named by its topic id and holds the
// topic's name.
func TombstonesPath(broker int32) string {
	return "/gregor/deleted-topics/" + strconv.Itoa(int(broker))
}

func (t Tombstone) path(broker int32) string {
	return TombstonesPath(broker) + "/" + base64.RawURLEncoding.EncodeToString(t.ID[:])
}

// TombstoneOps returns the operations that give a broker those of the tombstones that it does not have yet.
func TombstoneOps(ctx context.Context, tree meta.Tree, broker int32, all []Tombstone) (ops []meta.Op, err error) {
	if err := metatree.Ensure(ctx, tree, TombstonesPath(broker), nil); err != nil {
		return nil, err
	}
	names, err := tree.Children(ctx, TombstonesPath(broker))
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	exists := make(map[string]bool, len(names))
	for _, name := range names {
		exists[TombstonesPath(broker)+"/"+name] = true
	}
	for _, t := range all {
		if !exists[t.path(broker)] {
			ops = append(ops, meta.CreateOp(t.path(broker), []byte(t.Topic), meta.Persistent))
		}
	}
	return ops, nil
}

// Tombstones returns a broker's tombstones.
func Tombstones(ctx context.Context, tree meta.Tree, broker int32) (all []Tombstone, err error) {
	names, err := tree.Children(ctx, TombstonesPath(broker))
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading %s: %w", TombstonesPath(broker), err)
	}
	for _, name := range names {
		id, err := base64.RawURLEncoding.DecodeString(name)
		if err != nil || len(id) != 16 || [16]byte(id) == [16]byte{} {
			continue
		}
		data, _, err := tree.Get(ctx, TombstonesPath(broker)+"/"+name)
		if err == nil {
			all = append(all, Tombstone{Topic: string(data), ID: [16]byte(id)})
		} else if !errors.Is(err, meta.ErrNoNode) {
			return nil, fmt.Errorf("reading %s/%s: %w", TombstonesPath(broker), name, err)
		}
	}
	return all, nil
}

// Revoked reports whether the topic is in use after all. A controller with delete.topic.enable=false removes the mark
// of a deletion that its predecessor has not completed.
func (t Tombstone) Revoked(ctx context.Context, tree meta.Tree) (bool, error) {
	// The mark is read first, because a deletion removes it last.
	if _, _, err := tree.Get(ctx, meta.DeleteTopicPath(t.Topic)); !errors.Is(err, meta.ErrNoNode) {
		return false, err
	}
	data, _, err := tree.Get(ctx, meta.TopicPath(t.Topic))
	if errors.Is(err, meta.ErrNoNode) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	node, err := meta.DecodeTopic(data)
	return err == nil && node.ID == t.ID, nil
}

// DeleteOp returns the operation that removes a broker's tombstone.
func (t Tombstone) DeleteOp(broker int32) meta.Op {
	return meta.DeleteOp(t.path(broker), meta.AnyVersion)
}

// Remove removes a broker's tombstone, if it exists.
func (t Tombstone) Remove(ctx context.Context, tree meta.Tree, broker int32) error {
	if err := tree.Multi(ctx, t.DeleteOp(broker)); !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	return nil
}
