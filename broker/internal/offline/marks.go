package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/treepath"
	"gregor/broker/meta"
	"gregor/broker/metamove"
)

const (
	// quorumName begins every mark that names the built-in quorum.
	quorumName = export.From
	// seedPath marks embedded metadata that was imported for a cluster, and holds the list of its nodes.
	seedPath = "/gregor/quorum/seed"
)

func isQuorum(mark string) bool { return strings.HasPrefix(mark, quorumName) }

// CheckNotMoved refuses metadata that was moved away, or that has not arrived as a whole.
func CheckNotMoved(ctx context.Context, tree meta.Tree, where string) error {
	switch from, err := metamove.Unfinished(ctx, tree); {
	case err != nil:
		return err
	case isQuorum(from):
		return fmt.Errorf("the export from %s to %s is not complete: run gregor meta export on each node of the cluster",
			from, where)
	case from != "":
		return fmt.Errorf("the metadata in %s is only a part of what was to be moved there from %s: "+
			"repeat the gregor meta export or import that was cut short", where, from)
	}
	switch to, err := metamove.Moved(ctx, tree); {
	case err != nil || to == "":
		return err
	case isQuorum(to):
		return fmt.Errorf("the metadata in %s was moved to %s and is old: start with --cluster and without "+
			"zookeeper.connect, or bring it back with gregor meta export", where, to)
	default:
		return fmt.Errorf("the metadata in %s was moved to %s and is old: "+
			"use that, or bring it back with gregor meta import or export", where, to)
	}
}

// CheckSingle is CheckNotMoved for a single broker. It also refuses metadata that was imported for a cluster.
func CheckSingle(ctx context.Context, tree meta.Tree, file string) error {
	nodes, _, err := tree.Get(ctx, seedPath)
	if errors.Is(err, meta.ErrNoNode) {
		return CheckNotMoved(ctx, tree, file)
	}
	to, errMoved := metamove.Moved(ctx, tree)
	if err := errors.Join(err, errMoved); err != nil {
		return err
	}
	if err := CheckNotMoved(ctx, tree, file); err != nil && !isQuorum(to) {
		return err
	}
	return fmt.Errorf("the metadata in %s was imported for a cluster, not for a single broker: "+
		"start every node with --cluster %s", file, nodes)
}

// markSeed records the cluster that embedded metadata is for. Without nodes, it is for a single broker.
func markSeed(ctx context.Context, local meta.Tree, nodes []string) error {
	if len(nodes) == 0 {
		if err := local.Multi(ctx, meta.DeleteOp(seedPath, meta.AnyVersion)); !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		return nil
	}
	return put(ctx, local, seedPath, strings.Join(nodes, ","))
}

// put creates or sets a node.
func put(ctx context.Context, tree meta.Tree, path, text string) error {
	if err := treepath.Ensure(ctx, tree, path, []byte(text)); err != nil {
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
