package metatree

import (
	"context"

	"gregor/internal/meta"
)

// Sync waits until reads of tree show all that was written before. A tree that is not shared is always current.
//
// Call it before acting on something that is missing or unchanged: no write with a version will catch that mistake. It
// costs a replicated write, and fails without a majority.
func Sync(ctx context.Context, tree meta.Tree) error {
	if shared, ok := tree.(Tree); ok {
		return shared.Sync(ctx)
	}
	return nil
}
