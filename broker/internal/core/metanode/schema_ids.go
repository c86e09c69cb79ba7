package metanode

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// The metadata keeps the highest schema id of each context. Records may carry an id although the registry's topic has
// no trace of it: after an accepted loss, if another registry has deleted it, or if the topic is new. The registry
// stays above these ids. Whatever goes on from metadata that may be behind raises all of them: a restore, the failover
// of a mirror, the recovery of a quorum and a start on copied files.

// SchemaIDsPath has a node for each context.
const SchemaIDsPath = "/gregor/retired-schema-ids"

// AnySchemaContext has an id that every context stays above, because lost metadata may have had further contexts. The
// names of real ones begin with a dot.
const AnySchemaContext = "*"

const (
	defaultContext = "."
	// schemaIDJump is far more ids than a registry gives out while a backup or a mirror is behind.
	schemaIDJump = 100_000
)

// SchemaIDPath writes the context in hexadecimal, because a path cannot hold every name.
func SchemaIDPath(schemaContext string) string {
	return SchemaIDsPath + "/" + hex.EncodeToString([]byte(schemaContext))
}

// SchemaIDBeyond returns an id that a registry which was last seen at id has not reached.
func SchemaIDBeyond(id int32) int32 { return int32(min(int64(id)+schemaIDJump, math.MaxInt32)) }

// RecoveredSchemaID is SchemaIDBeyond for the recovery of a quorum, and for a start on copied files. Either may
// store no backups, and then be given up for a restore. So its ids begin halfway between those of two restores.
func RecoveredSchemaID(id int32) int32 {
	return int32(min(int64(SchemaIDBeyond(id))+schemaIDJump/2, math.MaxInt32))
}

// SchemaIDs returns the highest ids by context. It always has the default context and AnySchemaContext.
func SchemaIDs(ctx context.Context, tree meta.Tree) (map[string]int32, error) {
	names, err := tree.Children(ctx, SchemaIDsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	highest := map[string]int32{defaultContext: 0, AnySchemaContext: 0}
	for _, name := range names {
		schemaContext, err := hex.DecodeString(name)
		if err != nil {
			continue // no registry reads this node
		}
		if highest[string(schemaContext)], _, err = readSchemaID(ctx, tree, SchemaIDsPath+"/"+name); err != nil {
			return nil, err
		}
	}
	return highest, nil
}

// SchemaID returns the highest id of one context, or 0.
func SchemaID(ctx context.Context, tree meta.Tree, schemaContext string) (int32, error) {
	id, _, err := readSchemaID(ctx, tree, SchemaIDPath(schemaContext))
	return id, err
}

// readSchemaID returns the version -1 for a node that does not exist.
func readSchemaID(ctx context.Context, tree meta.Tree, path string) (id, version int32, err error) {
	data, version, err := tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return 0, -1, nil
	} else if err != nil {
		return 0, 0, err
	}
	parsed, err := strconv.ParseInt(string(data), 10, 32)
	if err != nil {
		return 0, 0, fmt.Errorf("%s in the metadata holds %.50q; set it to the highest id ever used", path, data)
	}
	return int32(parsed), version, nil
}

// RaiseSchemaID stores id, unless the context has one that is at least as high.
func RaiseSchemaID(ctx context.Context, tree meta.Tree, schemaContext string, id int32) error {
	for {
		stored, version, err := readSchemaID(ctx, tree, SchemaIDPath(schemaContext))
		if err != nil || stored >= id {
			return err
		}
		err = WriteSchemaID(ctx, tree, schemaContext, id, version)
		if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
	}
}

// WriteSchemaID replaces the node that has a version, or creates it for the version -1.
func WriteSchemaID(ctx context.Context, tree meta.Tree, schemaContext string, id, version int32) error {
	data := []byte(strconv.Itoa(int(id)))
	if version >= 0 {
		return tree.Multi(ctx, meta.SetOp(SchemaIDPath(schemaContext), data, version))
	}
	if err := metatree.Ensure(ctx, tree, SchemaIDsPath, nil); err != nil {
		return err
	}
	return tree.Multi(ctx, meta.CreateOp(SchemaIDPath(schemaContext), data, meta.Persistent))
}
