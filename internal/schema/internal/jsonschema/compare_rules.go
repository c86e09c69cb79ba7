package jsonschema

import (
	"cmp"
	"math/big"
	"slices"
)

// rules compares two schemas without alternatives or parts.
func (c *comparison) rules(r, w *node, types typeSet) *problem {
	if r.enum != nil && w.enum != nil {
		for _, value := range keys(c, w.enum) {
			if w.enum[value]&types != 0 && r.enum[value] == 0 {
				return refuse(r, "the reader's enum or const lacks the writer's value %s", value)
			}
		}
	}
	if missing := types &^ r.types; missing != 0 {
		p := refuse(r, "the reader does not accept the writer's type %v", missing)
		p.wrongType = r
		return p
	}
	p := c.scalars(r, w, types)
	if p == nil && types&arrays != 0 {
		p = c.array(r, w)
	}
	if p == nil && types&objects != 0 {
		p = c.object(r, w)
	}
	if p == nil {
		p = c.conditions(r, w, types)
	}
	return p
}

// keys returns the keys in order, so that a comparison always names the same problem, and pays for them.
func keys[V any](c *comparison, m map[string]V) []string {
	for key := range m {
		if !c.budget.Spend(2 + len(key)/64) {
			return nil
		}
	}
	return sortedKeys(m)
}

func (c *comparison) scalars(r, w *node, types typeSet) *problem {
	c.budget.Spend(4*len(r.bounds) + len(r.pattern)/256)
	if r.enum != nil && w.enum == nil && types != nulls {
		return refuse(r, "the reader has an enum or const, but the writer allows other values")
	}
	for _, b := range r.bounds {
		if types&b.types != 0 && !slices.ContainsFunc(w.bounds, func(written bound) bool { return written.implies(b) }) {
			return refuse(r, "the reader's %s excludes values that the writer allows", b.text)
		}
	}
	if types&texts != 0 && r.pattern != "" && r.pattern != w.pattern {
		return refuse(r, "the reader has the pattern %q, but the writer does not", r.pattern)
	}
	if types&numbers != 0 && r.multipleOf != nil {
		step := w.multipleOf
		if step == nil && types&fractions == 0 {
			step = big.NewRat(1, 1)
		}
		if step == nil || !new(big.Rat).Quo(step, r.multipleOf).IsInt() {
			return refuse(r, "the reader's multipleOf excludes values that the writer allows")
		}
	}
	return nil
}

func (c *comparison) array(r, w *node) *problem {
	if r.unique && !w.unique {
		return refuse(r, "the reader has uniqueItems, but the writer does not")
	}
	for i := range max(len(r.prefix), len(w.prefix)) + 1 {
		if p := c.covers(r.item(i), w.item(i), allTypes); p != nil {
			return p
		}
	}
	return c.contains(r, w)
}

func (c *comparison) contains(r, w *node) *problem {
	least, most := cmp.Or(r.containsRange[0], "1"), r.containsRange[1]
	switch {
	case r.contains == nil, least == "0" && most == "":
		return nil
	case w.contains == nil:
		return refuse(r, "the reader has contains, but the writer does not")
	case exceeds(least, cmp.Or(w.containsRange[0], "1")):
		return refuse(r, "the reader's minContains %s excludes values that the writer allows", least)
	case most != "" && (w.containsRange[1] == "" || exceeds(w.containsRange[1], most) ||
		c.covers(w.contains, r.contains, allTypes) != nil):
		return refuse(r, "the reader's maxContains %s excludes values that the writer allows", most)
	}
	return c.covers(r.contains, w.contains, allTypes)
}

// exceeds compares two counts of a containsRange.
func exceeds(a, b string) bool {
	x, _ := new(big.Rat).SetString(a)
	y, _ := new(big.Rat).SetString(b)
	return x.Cmp(y) > 0
}

func (c *comparison) conditions(r, w *node, types typeSet) *problem {
	if r.not != nil && (w.not == nil || c.covers(w.not, r.not, types) != nil) {
		return refuse(r, `the reader's "not" excludes values that the writer allows`)
	}
	if r.condition == nil {
		return nil
	}
	if w.condition == nil || c.covers(r.condition, w.condition, types) != nil || c.covers(w.condition, r.condition, types) != nil {
		return refuse(r, `the reader has an "if" that the writer does not have`)
	}
	if p := c.covers(r.then, w.then, types); p != nil {
		return p
	}
	return c.covers(r.otherwise, w.otherwise, types)
}
