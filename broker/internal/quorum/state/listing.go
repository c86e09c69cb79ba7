package state

import (
	"context"

	"gregor/broker/internal/core/metatree"
)

// List implements [metatree.Lister].
func (m *Machine) List(ctx context.Context, path string) (metatree.Listing, error) {
	n, _, err := m.read(ctx, "list", path)
	if err != nil {
		return nil, err
	}
	return listing{n.children}, nil
}

// listing needs no copy, because nodes never change.
type listing struct{ siblings *node }

func (l listing) Next(from string) (name string) {
	for n := l.siblings; n != nil; {
		if n.name < from {
			n = n.right
		} else {
			name, n = n.name, n.left
		}
	}
	return name
}

// Since merges both trees in order, and skips the subtrees that they share.
func (l listing) Since(older metatree.Listing) (added, removed []string) {
	old, _ := older.(listing)
	var now, before cursor
	now.push(l.siblings)
	before.push(old.siblings)
	for len(now) > 0 || len(before) > 0 {
		switch a, b := now.peek(), before.peek(); {
		case a == b:
			now.pop()
			before.pop()
		case height(a.subtree) > height(b.subtree):
			now.expand()
		case b.subtree != nil:
			before.expand()
		case b.name == "" || a.name != "" && a.name < b.name:
			added = append(added, now.pop().name)
		default:
			removed = append(removed, before.pop().name)
		}
	}
	return added, removed
}

// cursor is a stack of what is left of a tree, with the least names on top.
type cursor []piece

// piece is either a whole subtree or one name. It is zero at the end of a cursor.
type piece struct {
	subtree *node
	name    string
}

func (c *cursor) push(subtree *node) {
	if subtree != nil {
		*c = append(*c, piece{subtree: subtree})
	}
}

func (c *cursor) peek() piece {
	if len(*c) == 0 {
		return piece{}
	}
	return (*c)[len(*c)-1]
}

func (c *cursor) pop() piece {
	top := c.peek()
	*c = (*c)[:len(*c)-1]
	return top
}

// expand replaces the subtree on top by its parts.
func (c *cursor) expand() {
	n := c.pop().subtree
	c.push(n.right)
	*c = append(*c, piece{name: n.name})
	c.push(n.left)
}
