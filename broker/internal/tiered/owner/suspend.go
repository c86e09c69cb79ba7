package owner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/internal/meta"
)

// A cluster that knows that it may be a copy negates the generation in its metadata. It is then behind the store, like
// an outdated copy, and only reads until the operator deletes the generation's object.

// takeOverJump puts a copy that has been given the store ahead of an original that has run for years meanwhile.
const takeOverJump = 1 << 44

// Suspend makes a cluster leave its store, if it has one, to the original that it was copied from. No Guard may be
// running on the tree. It can be repeated.
func Suspend(ctx context.Context, tree meta.Tree) error {
	data, version, err := tree.Get(ctx, Node)
	if errors.Is(err, meta.ErrNoNode) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading %s in the metadata: %w", Node, err)
	}
	var r record
	if json.Unmarshal(data, &r) != nil || r.Generation <= 0 { // a Guard reports a damaged record, and writes nothing
		return nil
	}
	r.Generation = -r.Generation
	return tree.Multi(ctx, meta.SetOp(Node, r.encode(), version))
}

func (r *record) suspended() bool { return r.Generation < 0 }

func (r *record) suspension() error {
	return fmt.Errorf("this cluster was started at new addresses and may be a copy, so it only reads the store; if it "+
		"replaces the original, stop that for good and delete the object %s", r.generationKey())
}
