package layout

import (
	"context"

	"gregor/broker/internal/tiered/objectstore"
)

// Probe checks with three small reads that the objects of a segment exist and are not cut short.
func Probe(ctx context.Context, store objectstore.Store, name Name) error {
	m, err := ReadManifest(ctx, store, name)
	if err == nil && m.Size > 0 {
		err = drain(m.OpenLog(ctx, store, m.Size-1, 1))
	}
	if err == nil && m.Indexes.Size() > 0 {
		err = drain(store.Get(ctx, name.Indexes(), m.Indexes.Size()-1, 1))
	}
	return err
}
