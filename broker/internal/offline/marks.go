package offline

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
)

// markSeed records the cluster that embedded metadata is for. Without nodes, it is for a single broker.
func markSeed(ctx context.Context, local meta.Tree, nodes []string) error {
	if len(nodes) == 0 {
		if err := local.Multi(ctx, meta.DeleteOp(metadatadir.SeedPath, meta.AnyVersion)); !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		return nil
	}
	return put(ctx, local, metadatadir.SeedPath, strings.Join(nodes, ","))
}

// put creates or sets a node.
func put(ctx context.Context, tree meta.Tree, path, text string) error {
	if err := metatree.Ensure(ctx, tree, path, []byte(text)); err != nil {
		return err
	}
	return tree.Multi(ctx, meta.SetOp(path, []byte(text), meta.AnyVersion))
}

// leaveStub replaces embedded metadata with a mark that says where the metadata is. Without it, a start as a single
// broker would take the directories for those of Apache Kafka.
//
// The stub has the users, ACLs and settings of current, because a new node of a quorum checks the logins of the others
// before it has the tree. It has no topics and no cluster id, so that nothing mistakes it for a copy to go back to.
func leaveStub(ctx context.Context, local, current meta.Tree, movedTo string) error {
	nodes, err := metamove.Read(ctx, current)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(n metamove.Node) bool {
		top, _, _ := strings.Cut(n.Path[1:], "/")
		return slices.Contains([]string{"admin", "brokers", "cluster", "consumers"}, top) || n.Path == "/gregor"
	})
	marks := []metamove.Node{{Path: "/gregor"}, {Path: metamove.MovedPath, Data: []byte(movedTo)}}
	return replace(ctx, local, append(marks, nodes...))
}

// replace makes nodes, parents first, the only content of embedded metadata, in one step.
func replace(ctx context.Context, local meta.Tree, nodes []metamove.Node, more ...meta.Op) error {
	ops, err := deleteBelow(ctx, local, "/", nil)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		ops = append(ops, meta.CreateOp(n.Path, n.Data, meta.Persistent))
	}
	return local.Multi(ctx, append(ops, more...)...)
}

// deleteBelow appends the ops that delete everything below a node.
func deleteBelow(ctx context.Context, tree meta.Tree, parent string, ops []meta.Op) ([]meta.Op, error) {
	names, err := tree.Children(ctx, parent)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		child := strings.TrimSuffix(parent, "/") + "/" + name
		if ops, err = deleteBelow(ctx, tree, child, ops); err != nil {
			return nil, err
		}
		ops = append(ops, meta.DeleteOp(child, meta.AnyVersion))
	}
	return ops, nil
}
