package configsync

import (
	"context"
	"errors"
	"slices"
	"strings"

	"gregor/internal/meta"
)

// nodesPerStep bounds one write of UpdateAll. A step costs one sync, and ZooKeeper takes 1 MiB.
const nodesPerStep = 500

// Update is the change of one node in UpdateAll.
type Update struct {
	Path string
	Edit Edit
	Err  error // the outcome
}

// UpdateAll is like Update for many nodes of users, clients or addresses, which it writes together. An edit that fails
// does not prevent the others.
func (m *Mirror) UpdateAll(ctx context.Context, updates []*Update) {
	updates = slices.Clone(updates)
	slices.SortStableFunc(updates, func(a, b *Update) int { return strings.Compare(a.Path, b.Path) })
	var failure error // of the tree, after which nothing more is tried
	for step := range slices.Chunk(updates, nodesPerStep) {
		if failure == nil {
			failure = m.updateTogether(ctx, step)
		}
		switch {
		case concernsOneNode(failure):
			failure = nil
			for _, u := range step {
				u.Err = m.Update(ctx, u.Path, false, u.Edit)
			}
		case failure != nil:
			for _, u := range step {
				u.Err = failure
			}
		}
	}
}

func concernsOneNode(err error) bool {
	causes := []error{
		meta.ErrBadVersion, meta.ErrNodeExists, meta.ErrNoNode, meta.ErrTooLarge, meta.ErrBadPath, meta.ErrBadNode,
	}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// updateTogether needs the updates sorted by path, which is the order of the locks.
func (m *Mirror) updateTogether(ctx context.Context, updates []*Update) error {
	paths := make([]string, len(updates))
	for i, u := range updates {
		if paths[i] = u.Path; i > 0 && u.Path == paths[i-1] {
			continue // the write fails, and they are then made one after the other
		}
		unlock, err := m.nodes.Lock(ctx, u.Path)
		if err != nil {
			return err
		}
		defer unlock()
	}
	keys := make([]Keys, len(updates))
	err := m.control.UpdateEntities(ctx, paths, func(i int, stored Keys) (Keys, bool) {
		u := updates[i]
		if keys[i], u.Err = u.Edit(stored); u.Err == nil {
			m.track(u.Path)
		}
		return keys[i], u.Err == nil
	})
	if err != nil {
		return err
	}
	for i, u := range updates {
		if u.Err == nil {
			m.set(u.Path, keys[i])
		}
	}
	return nil
}
