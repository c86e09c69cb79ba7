package metatree

import (
	"context"
	"errors"

	"gregor/internal/meta"
)

// FoundedPath is an empty node of a cluster that began on the built-in quorum. It turns on the defaults that would
// surprise the operator of a cluster that was upgraded from gregor 0.2 or converted, which lacks the node.
const FoundedPath = "/gregor/founded-on-quorum"

// MarkIfNew creates FoundedPath if the tree has no cluster id yet.
func MarkIfNew(ctx context.Context, tree meta.Tree) error {
	if err := Sync(ctx, tree); err != nil { // a node that joins an old cluster may not have received the id yet
		return err
	}
	_, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		return Ensure(ctx, tree, FoundedPath, nil)
	}
	return err
}
