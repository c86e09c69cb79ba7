package state

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/meta"
)

// change is the next tree while it is being built. It has no effect until the Machine publishes it.
type change struct {
	root      *node
	born      int64
	owner     int32    // of the ephemeral nodes that it creates
	touched   []string // paths whose watches fire
	ephemeral []claim  // in the order of the ops
}

// claim records that an ephemeral node was created or deleted.
type claim struct {
	path   string
	owner  int32
	exists bool
}

// apply does the ops in order. After an error the change must be discarded.
func (c *change) apply(ops []meta.Op) error {
	for i := range ops {
		op := &ops[i]
		if err := c.do(op); err != nil {
			if len(ops) == 1 {
				return fmt.Errorf("%s %s: %w", op.Kind(), op.Path(), err)
			}
			return fmt.Errorf("op %d, %s %s: %w", i, op.Kind(), op.Path(), err)
		}
	}
	return nil
}

func (c *change) do(op *meta.Op) error {
	if op.Kind() == meta.OpCreate {
		return c.create(op)
	}
	path := op.Path()
	if !meta.ValidPath(path) {
		return meta.ErrBadPath
	}
	n := lookup(c.root, path)
	switch {
	case n == nil:
		return meta.ErrNoNode
	case op.Version() != meta.AnyVersion && op.Version() != n.version:
		return fmt.Errorf("%w: %d, not %d", meta.ErrBadVersion, n.version, op.Version())
	case op.Kind() == meta.OpCheck:
	case op.Kind() == meta.OpSet:
		c.root = update(c.root, path, func(n *node) { n.data, n.version = string(op.Data()), n.version+1 })
		c.touched = append(c.touched, path)
	case path == "/":
		return meta.ErrBadPath
	case n.children != nil:
		return meta.ErrNotEmpty
	default:
		c.delete(path, n.owner)
	}
	return nil
}

func (c *change) create(op *meta.Op) error {
	path := op.Path()
	var number uint32
	if op.Life() == meta.Sequential {
		if !meta.ValidPath(path + sequenceText(0)) {
			return meta.ErrBadPath
		}
		parentPath, _ := split(path)
		number = nextSequence(lookup(c.root, parentPath))
		path += sequenceText(number)
	}
	if !meta.ValidPath(path) {
		return meta.ErrBadPath
	}
	parentPath, name := split(path)
	switch parent := lookup(c.root, parentPath); {
	case parent == nil:
		return fmt.Errorf("parent %s: %w", parentPath, meta.ErrNoNode)
	case parent.owner != noOwner:
		return fmt.Errorf("%w: parent %s is ephemeral", meta.ErrBadPath, parentPath)
	case path == "/" || find(parent.children, name) != nil:
		return meta.ErrNodeExists
	}
	// The name is cloned so that it does not keep the whole path in memory.
	n := &node{name: strings.Clone(name), data: string(op.Data()), born: c.born, owner: noOwner}
	if op.Life() == meta.Ephemeral {
		if c.owner == noOwner {
			return ErrNoSession
		}
		n.owner = c.owner
		c.ephemeral = append(c.ephemeral, claim{path: path, owner: c.owner, exists: true})
	}
	c.root = update(c.root, parentPath, func(parent *node) {
		parent.children = put(parent.children, n)
		if op.Life() == meta.Sequential {
			parent.sequence = number + 1
		}
	})
	c.touched = append(c.touched, path, parentPath)
	return nil
}

// delete removes a node that exists and has no children.
func (c *change) delete(path string, owner int32) {
	parentPath, name := split(path)
	c.root = update(c.root, parentPath, func(parent *node) { parent.children = remove(parent.children, name) })
	c.touched = append(c.touched, path, parentPath)
	if owner != noOwner {
		c.ephemeral = append(c.ephemeral, claim{path: path, owner: owner})
	}
}

// sequenceDigits is how many digits end the name of a sequential node.
const sequenceDigits = 10

func sequenceText(n uint32) string { return fmt.Sprintf("%0*d", sequenceDigits, n) }

// nextSequence returns the number of the next sequential child. A parent that has no counter yet, because it was copied
// from another tree, continues after the largest number among its persistent children.
func nextSequence(parent *node) uint32 {
	if parent == nil {
		return 0
	}
	next := parent.sequence
	if next != 0 {
		return next
	}
	for child := range sorted(parent.children) {
		if len(child.name) < sequenceDigits || child.owner != noOwner {
			continue
		}
		if n, err := strconv.ParseUint(child.name[len(child.name)-sequenceDigits:], 10, 31); err == nil {
			next = max(next, uint32(n)+1)
		}
	}
	return next
}
