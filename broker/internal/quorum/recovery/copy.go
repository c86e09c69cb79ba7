package recovery

import (
	"context"
	"errors"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// SkipIDs takes the metadata from a copy past the producer ids and schema ids that its original may have given out
// since. It is safe to repeat, and other nodes may give out ids meanwhile.
func SkipIDs(ctx context.Context, tree meta.Tree) error {
	if err := skipProducerIDBlock(ctx, tree); err != nil {
		return err
	}
	highest, err := metanode.SchemaIDs(ctx, tree)
	if err != nil {
		return err
	}
	for schemaContext, id := range highest {
		if err := metanode.RaiseSchemaID(ctx, tree, schemaContext, metanode.RecoveredSchemaID(id)); err != nil {
			return err
		}
	}
	return nil
}

func skipProducerIDBlock(ctx context.Context, tree meta.Tree) error {
	if err := metatree.Ensure(ctx, tree, meta.ProducerIDBlockPath, nil); err != nil {
		return err
	}
	for {
		data, version, err := tree.Get(ctx, meta.ProducerIDBlockPath)
		if err != nil {
			return err
		}
		if data, err = SkipProducerIDs(data); err != nil {
			return err
		}
		err = tree.Multi(ctx, meta.SetOp(meta.ProducerIDBlockPath, data, version))
		if !errors.Is(err, meta.ErrBadVersion) {
			return err
		}
	}
}
