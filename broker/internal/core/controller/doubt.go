package controller

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// doubts counts the controller's writes whose outcome is unknown. Such a write may be made after a later read has not
// found it. No watch covers partition states, so the controller would never announce it.
type doubts struct{ raised, resolved atomic.Uint64 }

// note takes the result of a write.
func (d *doubts) note(err error) {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		d.raised.Add(1)
	}
}

// resolve waits until each of those writes can be read or will never be made.
func (d *doubts) resolve(ctx context.Context, tree meta.Tree) error {
	raised := d.raised.Load()
	if d.resolved.Load() == raised {
		return nil
	}
	if err := metatree.Sync(ctx, tree); err != nil {
		return fmt.Errorf("finding the outcome of an earlier change: %w", err)
	}
	d.resolved.Store(raised)
	return nil
}
