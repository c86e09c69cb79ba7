package roster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

const (
	// Path is the part of the tree that belongs to the roster. It means nothing outside the built-in quorum.
	Path = "/gregor/quorum"
	// addressesPath has the address of each node id. Unlike raft's configuration it outlives a replacement and a
	// recovery, so a node that has lost its disk gets its id back, and with it its replicas.
	addressesPath = metanode.MembersPath
	// removedPath has a tombstone for each removed node id.
	removedPath = metanode.RemovedPath
)

// records is what the tree says about node ids.
type records struct {
	addresses map[int32]string
	removed   map[int32]string // to the last address
}

func readRecords(ctx context.Context, tree meta.Tree) (r records, err error) {
	if r.addresses, err = readByID(ctx, tree, addressesPath); err == nil {
		r.removed, err = readByID(ctx, tree, removedPath)
	}
	return r, err
}

func (r records) isRemoved(id int32) bool {
	_, ok := r.removed[id]
	return ok
}

func readByID(ctx context.Context, tree meta.Tree, parent string) (map[int32]string, error) {
	names, err := tree.Children(ctx, parent)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	values := map[int32]string{}
	for _, name := range names {
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			continue
		}
		data, _, err := tree.Get(ctx, parent+"/"+name)
		if err != nil {
			return nil, err
		}
		values[int32(id)] = string(data)
	}
	return values, nil
}

func idPath(parent string, id int32) string { return fmt.Sprint(parent, "/", id) }

// claim returns the operations that give an address to a node id, and take it from any other.
func (r records) claim(id int32, address string) (ops []meta.Op) {
	for other, at := range r.addresses {
		if at == address && other != id {
			ops = append(ops, meta.DeleteOp(idPath(addressesPath, other), meta.AnyVersion))
		}
	}
	if r.isRemoved(id) {
		ops = append(ops, meta.DeleteOp(idPath(removedPath, id), meta.AnyVersion))
	}
	switch at, ok := r.addresses[id]; {
	case !ok:
		ops = append(ops, meta.CreateOp(idPath(addressesPath, id), []byte(address), meta.Persistent))
	case at != address:
		ops = append(ops, meta.SetOp(idPath(addressesPath, id), []byte(address), meta.AnyVersion))
	}
	return ops
}

// release returns the operations that replace the address of a node id with a tombstone.
func (r records) release(id int32) []meta.Op {
	address, ok := r.addresses[id]
	ops := []meta.Op{meta.CreateOp(idPath(removedPath, id), []byte(address), meta.Persistent)}
	if ok {
		ops = append(ops, meta.DeleteOp(idPath(addressesPath, id), meta.AnyVersion))
	}
	return ops
}

// recordListeners returns the operations that record the listeners of the members, and those at further addresses. An
// address is recorded here before it enters raft's configuration, so that every node that has it can call it.
func (r *Roster) recordListeners(ctx context.Context, v view, addresses ...string) []meta.Op {
	for _, m := range v.members {
		addresses = append(addresses, m.Address)
	}
	return r.listeners.Record(ctx, r.node, addresses)
}

// writeRecords applies the operations of claim, release and recordListeners.
func writeRecords(ctx context.Context, tree meta.Tree, ops []meta.Op) error {
	if len(ops) == 0 {
		return nil
	}
	for _, parent := range []string{addressesPath, removedPath} {
		if err := metatree.Ensure(ctx, tree, parent, nil); err != nil {
			return err
		}
	}
	return tree.Multi(ctx, ops...)
}

// countReplicas returns how many replicas are assigned to each node id. Those of topics that are being deleted
// do not count: the deletion goes on without a node that has been removed.
func countReplicas(ctx context.Context, tree meta.Tree) (map[int32]int, error) {
	topics, err := tree.Children(ctx, meta.TopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	deleting, err := tree.Children(ctx, meta.DeleteTopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	counts := map[int32]int{}
	for _, name := range topics {
		if _, marked := slices.BinarySearch(deleting, name); marked {
			continue
		}
		data, _, err := tree.Get(ctx, meta.TopicPath(name))
		if errors.Is(err, meta.ErrNoNode) {
			continue
		}
		if err != nil {
			return nil, err
		}
		topic, err := meta.DecodeTopic(data)
		if err != nil {
			return nil, fmt.Errorf("reading the replicas of topic %q: %w", name, err)
		}
		for _, replicas := range topic.Replicas {
			for _, id := range replicas {
				counts[id]++
			}
		}
	}
	return counts, nil
}
