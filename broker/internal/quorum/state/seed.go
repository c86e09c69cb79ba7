package state

import (
	"context"
	"fmt"
	"strings"

	"gregor/internal/meta"
)

// FromTree returns a machine with the nodes of a tree, and their versions. Nothing may change the tree meanwhile. All
// nodes become persistent, so the tree should have no ephemeral ones, like a [meta.Local] that has just been opened.
func FromTree(ctx context.Context, tree meta.Tree) (*Machine, error) {
	root, err := copyNode(ctx, tree, "/", "")
	if err != nil {
		return nil, fmt.Errorf("copy the metadata: %w", err)
	}
	m := New()
	m.root = root
	return m, nil
}

func copyNode(ctx context.Context, tree meta.Tree, path, name string) (*node, error) {
	data, version, err := tree.Get(ctx, path)
	if err != nil {
		return nil, err
	}
	if len(data) > maxData {
		return nil, fmt.Errorf("%s: %w: %d bytes, the quorum takes %d", path, meta.ErrTooLarge, len(data), maxData)
	}
	names, err := tree.Children(ctx, path)
	if err != nil {
		return nil, err
	}
	n := &node{name: name, data: string(data), version: version, owner: noOwner}
	n.children, err = build(len(names), func() (*node, error) {
		name := names[0]
		names = names[1:]
		return copyNode(ctx, tree, strings.TrimSuffix(path, "/")+"/"+name, name)
	})
	return n, err
}

// Edit does all ops or none, outside any session and without an entry. It is for preparing the first snapshot of a
// quorum, and must not be used on a machine that follows a log.
func (m *Machine) Edit(ops ...meta.Op) error {
	m.write.Lock()
	defer m.write.Unlock()
	c := &change{root: m.root, born: int64(m.applied), owner: noOwner}
	if err := c.apply(ops); err != nil {
		return err
	}
	m.publish(m.applied, c, nil)
	return nil
}
