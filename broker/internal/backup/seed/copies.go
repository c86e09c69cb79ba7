package seed

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
)

// Copies returns the segments that have all their objects, of the partition that name belongs to.
func Copies(ctx context.Context, store objectstore.Store, name layout.Name) ([]*layout.Manifest, error) {
	objects := map[layout.Name]int{}
	var complete []layout.Name
	for object, err := range store.List(ctx, name.PartitionPrefix()) {
		if err != nil {
			return nil, err
		}
		if found, ok := layout.ParseKey(object.Key); ok {
			objects[found]++
			if objects[found] == len(found.Keys()) {
				complete = append(complete, found)
			}
		}
	}
	copies := make([]*layout.Manifest, len(complete))
	err := controller.InParallel(len(complete), func(i int) (err error) {
		copies[i], err = layout.ReadManifest(ctx, store, complete[i])
		if errors.Is(err, objectstore.ErrNotFound) { // it is being deleted
			return nil
		}
		return err
	})
	return slices.DeleteFunc(copies, func(m *layout.Manifest) bool { return m == nil }), err
}
