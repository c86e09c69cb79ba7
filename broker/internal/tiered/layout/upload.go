package layout

import (
	"context"

	"gregor/broker/internal/tiered/objectstore"
)

// Complete stores the indexes and the manifest of a segment whose log object is stored. The manifest goes last, so a
// segment that has one is complete.
func Complete(ctx context.Context, store objectstore.Store, s Segment, size int64, indexes Indexes) error {
	joined, ranges := indexes.join()
	if err := ranges.check(); err != nil { // never store what ReadManifest would refuse
		return err
	}
	manifest, err := encodeManifest(s, size, ranges)
	if err != nil {
		return err
	}
	if err := objectstore.PutBytes(ctx, store, s.Indexes(), joined); err != nil {
		return err
	}
	return objectstore.PutBytes(ctx, store, s.Manifest(), manifest)
}
