package metanode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// A registration ends with its session, so every broker copies the racks and capabilities of the registered brokers to
// a persistent node. The controller needs them to place replicas on a broker that is down, and to decide whether a
// deletion must wait for it.

const (
	// KnownBrokersPath is the node with the last registration of each broker.
	KnownBrokersPath = "/gregor/brokers"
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

// KnownBrokers returns the last registrations. It lacks the brokers that no gregor of this version has seen.
func KnownBrokers(ctx context.Context, tree meta.Tree) (map[int32]Registration, error) {
	known, _, err := readKnownBrokers(ctx, tree)
	return known, err
}

// readKnownBrokers returns the version -1 if there is no node. A node that cannot be decoded is empty, and
// RecordBrokers replaces it.
func readKnownBrokers(ctx context.Context, tree meta.Tree) (known map[int32]Registration, version int32, err error) {
	data, version, err := tree.Get(ctx, KnownBrokersPath)
	if errors.Is(err, meta.ErrNoNode) {
		return map[int32]Registration{}, -1, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s: %w", KnownBrokersPath, err)
	}
	if json.Unmarshal(data, &known) != nil || known == nil {
		known = map[int32]Registration{}
	}
	return known, version, nil
}

// RecordBrokers stores what the registered brokers have registered, unless it is stored already. It calls registered
// after it has read the node, so that an older reading cannot replace a newer one.
func RecordBrokers(
	ctx context.Context, tree meta.Tree, registered func(context.Context) (map[int32]meta.BrokerNode, error),
) error {
	for {
		known, version, err := readKnownBrokers(ctx, tree)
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
		err = writeKnownBrokers(ctx, tree, known, version)
		if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
		if err := metatree.Sync(ctx, tree); err != nil {
			return err
		}
	}
}

func writeKnownBrokers(ctx context.Context, tree meta.Tree, known map[int32]Registration, version int32) error {
	data, err := json.Marshal(known)
	if err != nil {
		return err
	}
	if version >= 0 {
		return tree.Multi(ctx, meta.SetOp(KnownBrokersPath, data, version))
	}
	if err := metatree.Ensure(ctx, tree, path.Dir(KnownBrokersPath), nil); err != nil {
		return err
	}
	return tree.Multi(ctx, meta.CreateOp(KnownBrokersPath, data, meta.Persistent))
}

// QuorumMembers returns the nodes of the built-in quorum.
func QuorumMembers(ctx context.Context, tree meta.Tree) ([]int32, error) {
	return idsBelow(ctx, tree, MembersPath)
}

// RemovedNodes returns the nodes that were removed from the built-in quorum.
func RemovedNodes(ctx context.Context, tree meta.Tree) ([]int32, error) {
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
