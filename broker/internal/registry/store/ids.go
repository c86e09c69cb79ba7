package store

import (
	"cmp"
	"context"
	"strconv"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/registry/model"
)

// IDs gives out ids. It may be used only while a change is planned.
type IDs struct {
	store *Store
	state *model.State
	saved map[string]int32 // by context; what this leader has read from the metadata or written to it
}

func (s *Store) newIDs(state *model.State) IDs { return IDs{s, state, map[string]int32{}} }

// Next returns an id that no schema of a context has ever had.
func (i IDs) Next(ctx context.Context, schemaContext string) (int32, error) {
	if _, err := i.read(ctx, schemaContext); err != nil { // a mirror may have raised it
		return 0, err
	}
	floor, err := metanode.SchemaID(ctx, i.store.config.Metadata, metanode.AnySchemaContext) // read has synced the tree
	if err != nil {
		return 0, unavailable("the cluster's metadata cannot be read: %v", err)
	}
	return i.state.NextID(schemaContext, max(floor, i.saved[schemaContext]))
}

// Retire sees to it that Next stays above id, on any broker.
func (i IDs) Retire(ctx context.Context, schemaContext string, id int32) error {
	if i.saved[schemaContext] >= id {
		return nil
	}
	version, err := i.read(ctx, schemaContext)
	if err != nil || i.saved[schemaContext] >= id {
		return err
	}
	if err := metanode.WriteSchemaID(ctx, i.store.config.Metadata, schemaContext, id, version); err != nil {
		return unavailable("the highest id cannot be stored in the cluster's metadata: %v", err)
	}
	i.saved[schemaContext] = id
	return nil
}

// retireAll retires every id that a state has seen.
func (i IDs) retireAll(ctx context.Context, state *model.State) (err error) {
	for schemaContext, id := range state.Highest() {
		err = cmp.Or(err, i.Retire(ctx, schemaContext, id))
	}
	return err
}

// retirePlanned retires the ids of records before they are written, so that no client sees an id that only the log has.
func (i IDs) retirePlanned(ctx context.Context, records []model.Record) error {
	planned := model.NewState()
	for _, r := range records {
		_ = planned.Apply(0, 0, r) // the id of a record that is skipped counts too
	}
	return i.retireAll(ctx, planned)
}

func (i IDs) read(ctx context.Context, schemaContext string) (version int32, err error) {
	data, version, err := i.store.readCurrent(ctx, metanode.SchemaIDPath(schemaContext))
	if err != nil {
		return 0, err
	}
	id, err := strconv.ParseInt(string(data), 10, 32)
	if err != nil && version >= 0 {
		return 0, model.StoreFailed.Errorf("%s in the metadata holds %.50q; set it to the highest id ever used",
			metanode.SchemaIDPath(schemaContext), data)
	}
	i.saved[schemaContext] = int32(id)
	return version, nil
}
