package metatree

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"gregor/internal/meta"
)

// Ensure creates a persistent node with data unless it exists. Missing nodes above it are created empty, as in Kafka.
func Ensure(ctx context.Context, tree meta.Tree, node string, data []byte) error {
	if node == "/" {
		return nil
	}
	_, _, err := tree.Get(ctx, node)
	if !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if err := Ensure(ctx, tree, path.Dir(node), nil); err != nil {
		return err
	}
	if err := tree.Multi(ctx, meta.CreateOp(node, data, meta.Persistent)); !errors.Is(err, meta.ErrNodeExists) {
		return err
	}
	return nil
}

// Parents returns the nodes above paths, each once and before its children.
func Parents(paths []string) (parents []string) {
	seen := map[string]bool{}
	for _, node := range paths {
		for end := strings.LastIndexByte(node, '/'); end > 0 && !seen[node[:end]]; {
			seen[node[:end]], parents = true, append(parents, node[:end])
			end = strings.LastIndexByte(node[:end], '/')
		}
	}
	slices.Sort(parents)
	return parents
}
