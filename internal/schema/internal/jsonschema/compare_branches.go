package jsonschema

import (
	"cmp"
	"slices"
)

// keepsBranches refuses a reader that has dropped an object from a union. The lenient rules let an object gain and lose
// any property, so each other object would stand in for it.
func (c *comparison) keepsBranches(r, w *node) *problem {
	isUnion := r.alternatives != nil
	if !isUnion && (r.rules == nil || c.isOpen(r)) {
		return nil
	}
	written := c.objectBranches(w, isUnion, c.depth)
	if len(written) < 2 {
		return nil
	}
	read := c.objectBranches(r, true, c.depth)
	lost := slices.DeleteFunc(slices.Clone(written), func(branch *node) bool { return c.coversStrictly(r, branch) })
	if len(lost) == 0 {
		return nil
	}
	// An alternative that has stayed as it was is not the next version of another one.
	changed := slices.DeleteFunc(slices.Clone(read), func(now *node) bool {
		return slices.ContainsFunc(written, func(before *node) bool {
			return c.coversStrictly(now, before) && c.coversStrictly(before, now)
		})
	})
	return every(lost, func(branch *node) *problem {
		succeeds := func(now *node) bool { return c.isNextVersion(now, branch, written) }
		if len(read) >= len(written) && slices.ContainsFunc(changed, succeeds) {
			return nil
		}
		return refuse(r, "the reader drops an alternative, and does not accept every object that the writer allows at %s; "+
			"keep each alternative of oneOf and anyOf", cmp.Or(branch.at, "this place"))
	})
}

// isNextVersion reports whether the reader's alternative now is an edit of the writer's alternative before, and not
// another kind of object in its place. The properties that all of the writer's alternatives have say nothing about
// that.
func (c *comparison) isNextVersion(now, before *node, written []*node) bool {
	if now.rules == nil || before.rules == nil {
		return true
	}
	isOwn := func(name string) bool {
		return slices.ContainsFunc(written, func(other *node) bool { return other.rules == nil || !has(other.properties, name) })
	}
	own := slices.DeleteFunc(keys(c, before.properties), func(name string) bool { return !isOwn(name) })
	keepsOwn := slices.ContainsFunc(own, func(name string) bool { return has(now.properties, name) })
	gains := slices.ContainsFunc(keys(c, now.properties), func(name string) bool { return !has(before.properties, name) })
	if keepsOwn || len(own) == 0 || !gains {
		return true
	}
	// A property with a constant, or a required one, may still set it apart from the other alternatives.
	return slices.ContainsFunc(written, func(other *node) bool { return c.covers(now, other, objects) != nil }) &&
		c.covers(now, before, objects) == nil
}

func (c *comparison) coversStrictly(r, w *node) bool {
	c.lenient = false
	defer func() { c.lenient = true }()
	return c.covers(r, w, objects) == nil
}

// objectBranches returns the alternatives of n that allow objects. A union that stands beside properties counts only
// with besideProperties, because a reader's properties are compared with those, and not with the union.
func (c *comparison) objectBranches(n *node, besideProperties bool, depth int) (branches []*node) {
	n = cmp.Or(c.target(n), c.anything)
	if !c.budget.Descend(depth) || (n.rules != nil && n.types&objects == 0) {
		return nil
	}
	if n.alternatives != nil {
		for _, alternative := range n.alternatives {
			branches = append(branches, c.objectBranches(alternative, besideProperties, depth+1)...)
		}
		return branches
	}
	hasProperties := func(part *node) bool {
		part = c.target(part)
		return part != nil && part.rules != nil && len(part.properties) > 0
	}
	if besideProperties || !slices.ContainsFunc(n.all, hasProperties) {
		for _, part := range n.all {
			if branches = c.objectBranches(part, besideProperties, depth+1); len(branches) > 1 {
				return branches
			}
		}
	}
	return []*node{n}
}
