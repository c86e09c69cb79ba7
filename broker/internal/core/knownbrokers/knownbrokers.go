package knownbrokers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/meta"
)

const (
	// Path is the node with the last registration of each broker.
	Path = "/gregor/brokers"
	// MembersPath has a child for each node of the built-in quorum, and RemovedPath for each that was removed from it.
	// Package roster writes them.
	MembersPath = "/gregor/quorum/addresses"
	RemovedPath = "/gregor/quorum/removed"
)

// Registration is what is kept of a broker's last registration.
type Registration struct {
	Rack         string   `json:"rack,omitempty"`
	Capabilities []string `json:"capabilities,omitempty"`
}

// Read returns the last registrations. It lacks the brokers that no gregor of this version has seen.
func Read(ctx context.Context, tree meta.Tree) (map[int32]Registration, error) {
	known, _, err := read(ctx, tree)
	return known, err
}

// read returns the version -1 if there is no node. A node that cannot be decoded is empty, and Record replaces it.
func read(ctx context.Context, tree meta.Tree) (known map[int32]Registration, version int32, err error) {
	data, version, err := tree.Get(ctx, Path)
	if errors.Is(err, meta.ErrNoNode) {
		return map[int32]Registration{}, -1, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s: %w", Path, err)
	}
	if json.Unmarshal(data, &known) != nil || known == nil {
		known = map[int32]Registration{}
	}
	return known, version, nil
}

// Record stores what the registered brokers have registered, unless it is stored already. It calls registered after it
// has read the node, so that an older reading cannot replace a newer one.
func Record(
	ctx context.Context, tree meta.Tree, registered func(context.Context) (map[int32]meta.BrokerNode, error),
) error {
	for {
		known, version, err := read(ctx, tree)
		if err != nil {
			return err
		}
		live, err := registered(ctx)
		if err != nil {
			return err
		}
		changed := false
		for id, node := range live {
			if last, ok := known[id]; !ok || last.Rack != node.Rack || !slices.Equal(last.Capabilities, node.Capabilities) {
				known[id], changed = Registration{Rack: node.Rack, Capabilities: node.Capabilities}, true
			}
		}
		if !changed {
			return nil
		}
		err = write(ctx, tree, known, version)
		if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
		if err := metatree.Sync(ctx, tree); err != nil {
			return err
		}
	}
}

func write(ctx context.Context, tree meta.Tree, known map[int32]Registration, version int32) error {
	data, err := json.Marshal(known)
	if err != nil {
		return err
	}
	if version >= 0 {
		return tree.Multi(ctx, meta.SetOp(Path, data, version))
	}
	if err := metatree.Ensure(ctx, tree, path.Dir(Path), nil); err != nil {
		return err
	}
	return tree.Multi(ctx, meta.CreateOp(Path, data, meta.Persistent))
}

// Members returns the nodes of the built-in quorum.
func Members(ctx context.Context, tree meta.Tree) ([]int32, error) {
	return idsBelow(ctx, tree, MembersPath)
}

// Removed returns the nodes that were removed from the built-in quorum.
func Removed(ctx context.Context, tree meta.Tree) ([]int32, error) {
	return idsBelow(ctx, tree, RemovedPath)
}

func idsBelow(ctx context.Context, tree meta.Tree, parent string) (ids []int32, err error) {
	names, err := tree.Children(ctx, parent)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading %s: %w", parent, err)
	}
	for _, name := range names {
		if id, err := strconv.ParseInt(name, 10, 32); err == nil {
			ids = append(ids, int32(id))
		}
	}
	return ids, nil
}
