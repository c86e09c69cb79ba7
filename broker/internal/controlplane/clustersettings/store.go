package clustersettings

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

const (
	// Path is the node with the last known static values of each broker.
	Path = "/gregor/broker-settings"
	// Capability is what a broker registers if it stores its own values.
	Capability = "settings"
)

// readStatic returns the version -1 if there is no node. One that cannot be decoded is empty, and is written again.
func readStatic(ctx context.Context, tree meta.Tree) (stored map[int32]values, version int32, err error) {
	data, version, err := tree.Get(ctx, Path)
	if errors.Is(err, meta.ErrNoNode) {
		return map[int32]values{}, -1, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s: %w", Path, err)
	}
	if json.Unmarshal(data, &stored) != nil || stored == nil {
		stored = map[int32]values{}
	}
	return stored, version, nil
}

// writeStatic stores the values of some brokers, unless they are stored already.
func writeStatic(ctx context.Context, tree meta.Tree, fresh map[int32]values) error {
	for {
		stored, version, err := readStatic(ctx, tree)
		if err != nil {
			return err
		}
		next := maps.Clone(stored)
		maps.Copy(next, fresh)
		if maps.EqualFunc(stored, next, maps.Equal) {
			return nil
		}
		data, err := json.Marshal(next)
		if err != nil {
			return err
		}
		op := meta.SetOp(Path, data, version)
		if version < 0 {
			op = meta.CreateOp(Path, data, meta.Persistent)
			if err := metatree.Ensure(ctx, tree, path.Dir(Path), nil); err != nil {
				return err
			}
		}
		if err := tree.Multi(ctx, op); !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return err
		}
		if err := metatree.Sync(ctx, tree); err != nil {
			return err
		}
	}
}

func readDynamic(ctx context.Context, tree meta.Tree, node string) (map[string]string, error) {
	data, _, err := tree.Get(ctx, node)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading %s: %w", node, err)
	}
	keys, _ := meta.DecodeConfig(data) // a broker does not apply a malformed node either, and logs it
	return keys, nil
}
