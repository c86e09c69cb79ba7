package metadatadir

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
)

const (
	// QuorumName begins every mark that names the built-in quorum.
	QuorumName = "the built-in quorum"
	// SeedPath marks embedded metadata that was imported for a cluster, and holds the list of its nodes.
	SeedPath = "/gregor/quorum/seed"
	// RestoreName begins the mark of metadata that a restore has not finished. The id of the new cluster follows it.
	RestoreName = "the restore of cluster "
)

// IsQuorum reports whether a mark names the built-in quorum.
func IsQuorum(mark string) bool { return strings.HasPrefix(mark, QuorumName) }

// CheckNotMoved refuses metadata that was moved away, or that has not arrived as a whole.
func CheckNotMoved(ctx context.Context, tree meta.Tree, where string) error {
	switch from, err := metamove.Unfinished(ctx, tree); {
	case err != nil:
		return err
	case IsQuorum(from):
		return fmt.Errorf("the export from %s to %s is not complete: run gregor data meta export on each node of the cluster",
			from, where)
	case strings.HasPrefix(from, RestoreName):
		return fmt.Errorf("%s is from a restore that was interrupted: run gregor backup restore again", where)
	case from != "":
		return fmt.Errorf("the metadata in %s is only a part of what was to be moved there from %s: "+
			"repeat the gregor data meta export or import that was cut short", where, from)
	}
	switch to, err := metamove.Moved(ctx, tree); {
	case err != nil || to == "":
		return err
	case IsQuorum(to):
		return fmt.Errorf("the metadata in %s was moved to %s and is old: start with --cluster and without "+
			"zookeeper.connect, or bring it back with gregor data meta export", where, to)
	default:
		return fmt.Errorf("the metadata in %s was moved to %s and is old: "+
			"use that, or bring it back with gregor data meta import or export", where, to)
	}
}

// CheckSingle is CheckNotMoved for a single broker. It also refuses metadata that was imported for a cluster.
func CheckSingle(ctx context.Context, tree meta.Tree, file string) error {
	nodes, _, err := tree.Get(ctx, SeedPath)
	if errors.Is(err, meta.ErrNoNode) {
		return CheckNotMoved(ctx, tree, file)
	}
	to, errMoved := metamove.Moved(ctx, tree)
	if err := errors.Join(err, errMoved); err != nil {
		return err
	}
	if err := CheckNotMoved(ctx, tree, file); err != nil && !IsQuorum(to) {
		return err
	}
	return fmt.Errorf("the metadata in %s was imported for a cluster, not for a single broker: "+
		"start every node with --cluster %s", file, nodes)
}
