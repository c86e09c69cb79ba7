package layout

import (
	"context"
	"io"

	"gregor/broker/internal/tiered/objectstore"
)

// Upload stores a segment of size bytes. The manifest goes last, so a segment that has one is complete.
func Upload(ctx context.Context, store objectstore.Store, s Segment, log io.Reader, size int64, indexes Indexes) error {
	if err := store.Put(ctx, s.Log(), log, size); err != nil {
		return err
	}
	return Complete(ctx, store, s, size, indexes)
}

// Complete stores the indexes and the manifest of a segment whose log object is stored.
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
