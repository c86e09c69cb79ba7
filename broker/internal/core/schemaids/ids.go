package schemaids

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/meta"
)

// Root has a node for each context.
const Root = "/gregor/retired-schema-ids"

const (
	defaultContext = "."
	// jump is far more ids than a registry gives out while a backup or a mirror is behind.
	jump = 100_000
)

// Path writes the context in hexadecimal, because a path cannot hold every name.
func Path(schemaContext string) string {
	return Root + "/" + hex.EncodeToString([]byte(schemaContext))
}

// Beyond returns an id that a registry which was last seen at id has not reached.
func Beyond(id int32) int32 { return int32(min(int64(id)+jump, math.MaxInt32)) }

// Read returns the highest ids by context. It always has the default context.
func Read(ctx context.Context, tree meta.Tree) (map[string]int32, error) {
	names, err := tree.Children(ctx, Root)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, err
	}
	highest := map[string]int32{defaultContext: 0}
	for _, name := range names {
		schemaContext, err := hex.DecodeString(name)
		if err != nil {
			continue // no registry reads this node
		}
		if highest[string(schemaContext)], _, err = read(ctx, tree, Root+"/"+name); err != nil {
			return nil, err
		}
	}
	return highest, nil
}

// read returns the version -1 for a node that does not exist.
func read(ctx context.Context, tree meta.Tree, path string) (id, version int32, err error) {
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

// Raise stores id, unless the context has one that is at least as high.
func Raise(ctx context.Context, tree meta.Tree, schemaContext string, id int32) error {
	for {
		stored, version, err := read(ctx, tree, Path(schemaContext))
		if err != nil || stored >= id {
			return err
		}
		err = Write(ctx, tree, schemaContext, id, version)
		if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
	}
}

// Write replaces the node that has a version, or creates it for the version -1.
func Write(ctx context.Context, tree meta.Tree, schemaContext string, id, version int32) error {
	data := []byte(strconv.Itoa(int(id)))
	if version >= 0 {
		return tree.Multi(ctx, meta.SetOp(Path(schemaContext), data, version))
	}
	if err := metatree.Ensure(ctx, tree, Root, nil); err != nil {
		return err
	}
	return tree.Multi(ctx, meta.CreateOp(Path(schemaContext), data, meta.Persistent))
}
