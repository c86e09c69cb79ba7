package metanode

import (
	"context"
	"fmt"
	"path"
	"slices"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

const (
	// CordonedPath has a child for each broker whose log directories are all cordoned (KIP-1066).
	CordonedPath = "/gregor/cordoned"
	// CordonCapability is what a broker registers if it keeps its child of CordonedPath up to date.
	CordonCapability = "cordon"
)

// Cordoned returns the brokers that take no new replicas. It leaves out one that now runs as an Apache Kafka, which
// could never lift its cordon.
func Cordoned(ctx context.Context, tree meta.Tree, registered map[int32]meta.BrokerNode) ([]int32, error) {
	ids, err := idsBelow(ctx, tree, CordonedPath)
	return slices.DeleteFunc(ids, func(id int32) bool {
		node, ok := registered[id]
		return ok && !slices.Contains(node.Capabilities, CordonCapability)
	}), err
}

// SetCordoned stores whether a broker is cordoned, unless that is stored already. Only that broker calls it.
func SetCordoned(ctx context.Context, tree meta.Tree, id int32, cordoned bool) error {
	ids, err := idsBelow(ctx, tree, CordonedPath)
	if err != nil || slices.Contains(ids, id) == cordoned {
		return err
	}
	own := fmt.Sprint(CordonedPath, "/", id)
	if !cordoned {
		return tree.Multi(ctx, meta.DeleteOp(own, meta.AnyVersion))
	}
	for _, node := range []string{path.Dir(CordonedPath), CordonedPath, own} {
		if err := metatree.Ensure(ctx, tree, node, nil); err != nil {
			return err
		}
	}
	return nil
}
