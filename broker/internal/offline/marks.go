package offline

import (
	"context"
	"fmt"

	"gregor/broker/meta"
	"gregor/broker/metamove"
)

// CheckNotMoved refuses metadata that was moved away, which is old, or that has not come as a whole.
func CheckNotMoved(ctx context.Context, tree meta.Tree, where string) error {
	from, err := metamove.Unfinished(ctx, tree)
	if err != nil {
		return err
	}
	if from != "" {
		return fmt.Errorf("the metadata in %s is only a part of what was to be moved there from %s: repeat the gregor meta export or import that was cut short", where, from)
	}
	to, err := metamove.Moved(ctx, tree)
	if err != nil || to == "" {
		return err
	}
	return fmt.Errorf("the metadata in %s was moved to %s and is old: use that, or bring it back with gregor meta import or export", where, to)
}
