package layouttest

import (
	"context"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
)

// Upload stores a complete segment.
func Upload(ctx context.Context, store objectstore.Store, s layout.Segment, log []byte, indexes layout.Indexes) error {
	if err := objectstore.PutBytes(ctx, store, s.Log(), log); err != nil {
		return err
	}
	return layout.Complete(ctx, store, s, int64(len(log)), indexes)
}
