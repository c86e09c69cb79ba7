package controller

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"gregor/internal/meta"
)

// UpdateEntities changes the settings of several entities in one step. The paths must be sorted. edit gets the stored
// keys of each, which it may modify, and returns the new ones or reports false to leave the entity as it is.
//
// Unlike UpdateConfig it does not start over, and what is wrong with one node fails them all.
func (c *Controller) UpdateEntities(
	ctx context.Context, paths []string, edit func(i int, stored map[string]string) (map[string]string, bool),
) error {
	if err := c.SameCluster(ctx); err != nil {
		return err
	}
	stored, versions := make([]map[string]string, len(paths)), make([]int32, len(paths))
	err := InParallel(len(paths), func(i int) (err error) {
		stored[i], versions[i], err = c.readConfig(ctx, paths[i])
		return err
	})
	if err != nil {
		return err
	}
	var ops []meta.Op
	present := map[string]bool{}
	for i, node := range paths {
		keys, ok := edit(i, stored[i])
		if !ok {
			continue
		}
		op := meta.SetOp(node, meta.EncodeConfig(keys), versions[i])
		if versions[i] < 0 {
			parents, err := c.parentOps(ctx, node, present)
			if err != nil {
				return err
			}
			ops = append(ops, parents...)
			op = meta.CreateOp(node, op.Data(), meta.Persistent)
		}
		present[node] = true
		ops = append(append(ops, op), c.notice(node)...)
	}
	if len(ops) == 0 {
		return nil
	}
	if err := c.change(ctx, ops...); err != nil {
		return fmt.Errorf("writing the settings of %s: %w", describePaths(paths), err)
	}
	return nil
}

func describePaths(paths []string) string {
	if len(paths) == 1 {
		return paths[0]
	}
	return fmt.Sprintf("%s and %d more", paths[0], len(paths)-1)
}

// parentOps returns what creates the missing nodes above a node, empty as Kafka has them. It skips the paths in
// present, and adds the others to it.
func (c *Controller) parentOps(ctx context.Context, node string, present map[string]bool) (ops []meta.Op, err error) {
	for parent := path.Dir(node); parent != "/" && !present[parent]; parent = path.Dir(parent) {
		present[parent] = true
		_, _, err := c.tree.Get(ctx, parent)
		if err == nil {
			break
		}
		if !errors.Is(err, meta.ErrNoNode) {
			return nil, err
		}
		ops = append(ops, meta.CreateOp(parent, nil, meta.Persistent))
	}
	slices.Reverse(ops)
	return ops, nil
}
