package state

import (
	"iter"
	"strings"
)

// noOwner is the owner of a persistent node.
const noOwner = -1

// node is a node of the metadata tree, and of the AVL tree that it forms with its siblings, sorted by name. It is never
// changed once a root leads to it. A partition has two of them, so the fields are chosen to fit 80 bytes.
type node struct {
	name, data  string
	children    *node
	left, right *node
	born        int64
	version     int32
	owner       int32  // the node id whose session it ends with, or noOwner
	sequence    uint32 // the number of the next sequential child, or 0 if there has been none
	height      int8
}

// split returns the parent's path and the name. The root is its own parent.
func split(path string) (parent, name string) {
	i := strings.LastIndexByte(path, '/')
	if i <= 0 {
		return "/", path[i+1:]
	}
	return path[:i], path[i+1:]
}

// lookup returns the node at a valid path below root, or nil.
func lookup(root *node, path string) *node {
	n := root
	for rest := path[1:]; rest != "" && n != nil; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		n = find(n.children, name)
	}
	return n
}

// update returns a root in which change has been applied to a copy of the node at path, which must exist.
func update(root *node, path string, change func(*node)) *node {
	n := *root
	if path == "" || path == "/" {
		change(&n)
		return &n
	}
	name, _, _ := strings.Cut(path[1:], "/")
	n.children = put(n.children, update(find(n.children, name), path[1+len(name):], change))
	return &n
}

func find(siblings *node, name string) *node {
	for siblings != nil && siblings.name != name {
		if name < siblings.name {
			siblings = siblings.left
		} else {
			siblings = siblings.right
		}
	}
	return siblings
}

// put returns siblings with n added, or in place of the node with its name. Nothing else may refer to n.
func put(siblings, n *node) *node {
	switch {
	case siblings == nil:
		n.left, n.right, n.height = nil, nil, 1
		return n
	case n.name < siblings.name:
		return balance(siblings, put(siblings.left, n), siblings.right)
	case n.name > siblings.name:
		return balance(siblings, siblings.left, put(siblings.right, n))
	}
	n.left, n.right, n.height = siblings.left, siblings.right, siblings.height
	return n
}

// remove returns siblings without the named node, which must be among them.
func remove(siblings *node, name string) *node {
	switch {
	case name < siblings.name:
		return balance(siblings, remove(siblings.left, name), siblings.right)
	case name > siblings.name:
		return balance(siblings, siblings.left, remove(siblings.right, name))
	case siblings.right == nil:
		return siblings.left
	}
	next := siblings.right
	for next.left != nil {
		next = next.left
	}
	return balance(next, siblings.left, remove(siblings.right, next.name))
}

// balance is like join, but rotates if the heights of the subtrees differ by two.
func balance(n, left, right *node) *node {
	switch height(left) - height(right) {
	case 2:
		inner := left.right
		if height(inner) <= height(left.left) {
			return join(left, left.left, join(n, inner, right))
		}
		return join(inner, join(left, left.left, inner.left), join(n, inner.right, right))
	case -2:
		inner := right.left
		if height(inner) <= height(right.right) {
			return join(right, join(n, left, inner), right.right)
		}
		return join(inner, join(n, left, inner.left), join(right, inner.right, right.right))
	}
	return join(n, left, right)
}

// join returns a copy of n with the given subtrees.
func join(n, left, right *node) *node {
	c := *n
	c.attach(left, right)
	return &c
}

func (n *node) attach(left, right *node) {
	n.left, n.right, n.height = left, right, 1+max(height(left), height(right))
}

func height(n *node) int8 {
	if n == nil {
		return 0
	}
	return n.height
}

// build returns count siblings, which next must produce in the order of their names.
func build(count int, next func() (*node, error)) (*node, error) {
	if count == 0 {
		return nil, nil
	}
	left, err := build(count/2, next)
	if err != nil {
		return nil, err
	}
	n, err := next()
	if err != nil {
		return nil, err
	}
	right, err := build(count-count/2-1, next)
	if err != nil {
		return nil, err
	}
	n.attach(left, right)
	return n, nil
}

// sorted yields siblings in the order of their names.
func sorted(siblings *node) iter.Seq[*node] {
	return func(yield func(*node) bool) { visit(siblings, yield) }
}

func visit(n *node, yield func(*node) bool) bool {
	return n == nil || visit(n.left, yield) && yield(n) && visit(n.right, yield)
}

func count(siblings *node) int {
	if siblings == nil {
		return 0
	}
	return count(siblings.left) + 1 + count(siblings.right)
}
