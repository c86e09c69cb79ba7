package tombstone

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/meta"
)

// Capability is what a broker that acts on its tombstones registers; see meta.BrokerNode.
const Capability = "tombstones"

// TieredStorage takes the place of a broker's id for the tombstones by which remote segments are deleted.
const TieredStorage = -1

// Tombstone names a deleted topic.
type Tombstone struct {
	Topic string
	ID    [16]byte
}

// Path returns the node whose children are a broker's tombstones. Each is named by its topic id and holds the topic's
// name.
func Path(broker int32) string { return "/gregor/deleted-topics/" + strconv.Itoa(int(broker)) }

func (t Tombstone) path(broker int32) string {
	return Path(broker) + "/" + base64.RawURLEncoding.EncodeToString(t.ID[:])
}

// CreateOps returns the operations that give a broker those of the tombstones that it does not have yet.
func CreateOps(ctx context.Context, tree meta.Tree, broker int32, all []Tombstone) (ops []meta.Op, err error) {
	if err := metatree.Ensure(ctx, tree, Path(broker), nil); err != nil {
		return nil, err
	}
	names, err := tree.Children(ctx, Path(broker))
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	exists := make(map[string]bool, len(names))
	for _, name := range names {
		exists[Path(broker)+"/"+name] = true
	}
	for _, t := range all {
		if !exists[t.path(broker)] {
			ops = append(ops, meta.CreateOp(t.path(broker), []byte(t.Topic), meta.Persistent))
		}
	}
	return ops, nil
}

// List returns a broker's tombstones.
func List(ctx context.Context, tree meta.Tree, broker int32) (all []Tombstone, err error) {
	names, err := tree.Children(ctx, Path(broker))
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading %s: %w", Path(broker), err)
	}
	for _, name := range names {
		id, err := base64.RawURLEncoding.DecodeString(name)
		if err != nil || len(id) != 16 || [16]byte(id) == [16]byte{} {
			continue
		}
		data, _, err := tree.Get(ctx, Path(broker)+"/"+name)
		if err == nil {
			all = append(all, Tombstone{Topic: string(data), ID: [16]byte(id)})
		} else if !errors.Is(err, meta.ErrNoNode) {
			return nil, fmt.Errorf("reading %s/%s: %w", Path(broker), name, err)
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

// Remove removes a broker's tombstone, if it exists.
func (t Tombstone) Remove(ctx context.Context, tree meta.Tree, broker int32) error {
	if err := tree.Multi(ctx, meta.DeleteOp(t.path(broker), meta.AnyVersion)); !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	return nil
}
