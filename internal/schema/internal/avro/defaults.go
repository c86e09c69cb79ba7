package avro

import (
	"slices"

	"github.com/twmb/avro"

	"gregor/internal/schema/internal/limit"
)

// checkDefaults forgets the defaults that do not fit their types, since no reader can use them. It also limits their
// size: the default of a record takes the defaults of its omitted fields, so it can double with each type.
func (s *Schema) checkDefaults() error {
	e := encoder{inDefault: true}
	var unusable []*field
	for _, n := range s.named {
		for i, f := range n.fields {
			if e.out = e.out[:0]; f.hasDefault && e.value(f.typ, f.fallback, 0) != nil {
				unusable = append(unusable, &n.fields[i])
			}
		}
	}
	for _, f := range unusable {
		f.hasDefault, f.badDefault = false, true
	}
	return e.budget.Err("expanding the defaults")
}

// forComparison compiles tree with as much of the hidden attributes as the library's check needs: which fields have a
// default. Logical types stay hidden, because Java's check ignores them.
func (s *Schema) forComparison(tree *avro.SchemaNode) (*avro.Schema, error) {
	var budget limit.Budget
	var walk func(t *avro.SchemaNode)
	walk = func(t *avro.SchemaNode) {
		t.Props, t.Doc = nil, ""
		if isDefinition(t) {
			for i, f := range s.named[qualify(t.Namespace, t.Name)].fields {
				t.Fields[i].Props, t.Fields[i].Doc, t.Fields[i].HasDefault = nil, "", f.hasDefault
				if f.hasDefault {
					t.Fields[i].Default = simplestValue(f.typ, &budget, 0)
				}
			}
		}
		for _, part := range parts(t) {
			walk(part)
		}
	}
	walk(tree)
	if err := budget.Err("expanding the defaults"); err != nil {
		return nil, err
	}
	return tree.Schema(anyNames())
}

// simplestValue returns a default that omits no field, and for which the library never tries a second record.
func simplestValue(n *node, budget *limit.Budget, depth int) any {
	if !budget.Descend(depth) || !budget.Spend(8+depth+n.size+len(n.children)) {
		return nil
	}
	switch n.kind {
	case "boolean":
		return false
	case "int", "long", "float", "double":
		return 0
	case "string", "bytes", "fixed":
		return string(make([]byte, n.size))
	case "array":
		return []any{}
	case "map", "record":
		object := map[string]any{}
		for _, f := range n.fields {
			budget.Spend(len(f.name) / 4)
			object[f.name] = simplestValue(f.typ, budget, depth+1)
		}
		return object
	}
	if len(n.children) > 0 {
		i := slices.IndexFunc(n.children, func(branch *node) bool { return branch.kind != "record" && branch.kind != "map" })
		return simplestValue(n.children[max(i, 0)], budget, depth+1)
	}
	if len(n.symbols) > 0 && budget.Spend(len(n.symbols[0])/4) {
		return n.symbols[0]
	}
	return nil
}
