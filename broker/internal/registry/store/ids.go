package store

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"path"
	"strconv"

	"gregor/broker/internal/registry/model"
	"gregor/broker/meta"
)

// retiredPath has a node for each context, with the highest id that was given out. Records in other topics may carry it
// although the log has no trace of it: after an accepted loss, if another registry has deleted it, or if the topic is
// new.
const retiredPath = "/gregor/retired-schema-ids"

// IDs gives out ids. It may be used only while a change is planned.
type IDs struct {
	store *Store
	state *model.State
	saved map[string]int32 // by context; what this leader has read from the metadata or written to it
}

func (s *Store) newIDs(state *model.State) IDs { return IDs{s, state, map[string]int32{}} }

// Next returns an id that no schema of a context has ever had.
func (i IDs) Next(ctx context.Context, schemaContext string) (int32, error) {
	if _, known := i.saved[schemaContext]; !known {
		if _, err := i.read(ctx, schemaContext); err != nil {
			return 0, err
		}
	}
	return i.state.NextID(schemaContext, i.saved[schemaContext])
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
	if err := i.write(ctx, nodeOf(schemaContext), []byte(strconv.Itoa(int(id))), version); err != nil {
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
	data, version, err := i.store.readCurrent(ctx, nodeOf(schemaContext))
	if err != nil {
		return 0, err
	}
	id, err := strconv.ParseInt(string(data), 10, 32)
	if err != nil && version >= 0 {
		return 0, model.StoreFailed.Errorf("%s in the metadata holds %.50q; set it to the highest id ever used",
			nodeOf(schemaContext), data)
	}
	i.saved[schemaContext] = int32(id)
	return version, nil
}

func (i IDs) write(ctx context.Context, node string, data []byte, version int32) error {
	tree := i.store.config.Metadata
	if version >= 0 {
		return tree.Multi(ctx, meta.SetOp(node, data, version))
	}
	for _, parent := range []string{path.Dir(retiredPath), retiredPath} {
		err := tree.Multi(ctx, meta.CreateOp(parent, nil, meta.Persistent))
		if err != nil && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
	}
	return tree.Multi(ctx, meta.CreateOp(node, data, meta.Persistent))
}

// nodeOf writes the context in hexadecimal, because a path cannot hold every name.
func nodeOf(schemaContext string) string {
	return retiredPath + "/" + hex.EncodeToString([]byte(schemaContext))
}
