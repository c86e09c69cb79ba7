package avro

import (
	"cmp"
	"fmt"

	"gregor/internal/schema/internal/limit"
)

// ChangedScales describes the decimals that have another scale in old. CanRead accepts them, as Java's check does.
func (s *Schema) ChangedScales(old *Schema) []string {
	c := scaleCheck{seen: map[[2]*node]bool{}}
	c.compare(s.root, old.root, "", 0)
	return c.changes
}

type scaleCheck struct {
	seen    map[[2]*node]bool
	changes []string
	budget  limit.Budget
}

func (c *scaleCheck) compare(n, old *node, place string, depth int) {
	if !c.budget.Descend(depth) {
		return
	}
	switch {
	case n.kind == "union":
		for _, branch := range n.children {
			c.compare(branch, old, place, depth+1)
		}
	case old.kind == "union":
		for _, branch := range old.children {
			c.compare(n, branch, place, depth+1)
		}
	case n.kind != old.kind, shortName(n.name) != shortName(old.name) && !n.hasAlias(old.name):
	case n.precision > 0 && old.precision > 0 && n.scale != old.scale:
		c.changes = append(c.changes, fmt.Sprintf("%s: the decimal's scale changes from %d to %d, so readers can misplace "+
			"the point; add a new field instead", cmp.Or(place, "the top-level type"), old.scale, n.scale))
	case len(n.children) > 0:
		c.compare(n.children[0], old.children[0], place, depth+1)
	case n.kind == "record" && !c.seen[[2]*node{n, old}]:
		c.seen[[2]*node{n, old}] = true
		for _, f := range n.fields {
			if written, _ := old.fieldFor(&f); written != nil {
				c.compare(f.typ, written.typ, "field "+n.name+"."+f.name, depth+1)
			}
		}
	}
}
