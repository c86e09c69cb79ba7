package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

// CanRead returns the first reason why s cannot read the data of writer. It follows "Schema Resolution" in Avro's
// specification, and ignores logical types as Java's check does.
func (s *Schema) CanRead(writer *Schema) ([]string, error) {
	if s.clash != "" && s.normalized != writer.normalized {
		return []string{s.clash}, nil
	}
	c := comparison{seen: map[[2]*node]bool{}}
	rule := c.compare(s.root, writer.root, 0)
	if err := c.budget.Err("the comparison"); err != nil || rule == "" {
		return nil, err
	}
	place := "the top-level type"
	if len(c.path) > 0 {
		slices.Reverse(c.path)
		place = "field " + strings.Join(c.path, ".")
	}
	return []string{place + ": " + rule}, nil
}

// comparison ends at the first rule that is broken. Its methods return that rule, or "".
type comparison struct {
	seen   map[[2]*node]bool // the pairs of named types that fit, or are being compared
	path   []string          // to the broken rule, from the inside out
	budget limit.Budget
}

func (c *comparison) compare(reader, writer *node, depth int) string {
	switch {
	case !c.budget.Descend(depth):
		return ""
	case writer.kind == "union":
		next := 0 // unions usually keep their order, so the search for a branch begins after the last one
		for _, branch := range writer.children {
			if rule := c.compareBranch(reader, branch, &next, depth); rule != "" {
				return rule
			}
		}
		return ""
	case reader.kind == "union":
		return c.compareBranch(reader, writer, new(0), depth)
	case promotes(writer.kind, reader.kind):
		return ""
	case reader.kind != writer.kind:
		return differ("incompatible types", reader.kind, writer.kind)
	case reader.kind == "array":
		return c.inside("items", c.compare(reader.children[0], writer.children[0], depth+1))
	case reader.kind == "map":
		return c.inside("values", c.compare(reader.children[0], writer.children[0], depth+1))
	case !isNamed(reader.kind) || c.seen[[2]*node{reader, writer}]:
		return ""
	}
	c.seen[[2]*node{reader, writer}] = true
	return c.compareNamed(reader, writer, depth)
}

func differ(rule string, reader, writer any) string {
	return fmt.Sprintf("%s (the reader has %v, and the writer has %v)", rule, reader, writer)
}

// inside notes the step to a rule, if one is broken.
func (c *comparison) inside(step, rule string) string {
	if rule != "" {
		c.path = append(c.path, step)
	}
	return rule
}

// promotes reports whether a value of one kind can be read as another kind.
func promotes(from, to string) bool {
	switch from {
	case "int":
		return to == "long" || to == "float" || to == "double"
	case "long":
		return to == "float" || to == "double"
	case "float":
		return to == "double"
	}
	return (from == "string" && to == "bytes") || (from == "bytes" && to == "string")
}

// compareBranch compares a type that is no union with the branch that the reader would take for it.
func (c *comparison) compareBranch(reader, writer *node, next *int, depth int) string {
	if reader.kind != "union" {
		return c.compare(reader, writer, depth+1)
	}
	best, bestFit := 0, noFit
	for n := 0; n < len(reader.children) && bestFit != sameName; n++ {
		i := (*next + n) % len(reader.children)
		if !c.budget.Spend(1 + len(reader.children[i].aliases)) {
			return ""
		}
		if fit := fitOf(reader.children[i], writer); fit > bestFit || (fit == bestFit && i < best) {
			best, bestFit = i, fit
		}
	}
	if bestFit == noFit {
		return fmt.Sprintf("the writer has the type %s, and the reader's union has no branch for it; add one", writer.name)
	}
	*next = best + 1
	return c.compare(reader.children[best], writer, depth+1)
}

// fit says how well a branch of the reader stands for a type of the writer. A higher one is better.
type fit int

const (
	noFit fit = iota
	promoted
	sameShortName
	aliased
	sameName
)

func fitOf(branch, writer *node) fit {
	switch {
	case promotes(writer.kind, branch.kind):
		return promoted
	case branch.kind != writer.kind || branch.size != writer.size:
		return noFit
	case branch.name == writer.name:
		return sameName
	case branch.hasAlias(writer.name):
		return aliased
	case shortName(branch.name) == shortName(writer.name):
		return sameShortName
	}
	return noFit
}

func (c *comparison) compareNamed(reader, writer *node, depth int) string {
	switch {
	case !c.budget.Spend(len(reader.aliases) + len(reader.symbols) + len(writer.symbols)):
		return ""
	case shortName(reader.name) != shortName(writer.name) && !reader.hasAlias(writer.name):
		return differ("the names of the "+reader.kind+" differ; give the reader an alias", reader.name, writer.name)
	case reader.size != writer.size:
		return differ("the sizes differ", reader.size, writer.size)
	case reader.kind == "enum" && !reader.hasFallback:
		return missingSymbol(reader, writer)
	}
	for i := range reader.fields {
		f := &reader.fields[i]
		if !c.budget.Spend(1 + len(f.aliases)) {
			return ""
		}
		if rule := c.compareField(f, writer, depth); rule != "" {
			return c.inside(f.name, rule)
		}
	}
	return ""
}

func missingSymbol(reader, writer *node) string {
	known := make(map[string]bool, len(reader.symbols))
	for _, symbol := range reader.symbols {
		known[symbol] = true
	}
	for _, symbol := range writer.symbols {
		if !known[symbol] {
			return fmt.Sprintf("the reader's enum %s lacks the symbol %q; add it, or give the enum a default",
				reader.name, symbol)
		}
	}
	return ""
}

func (c *comparison) compareField(f *field, writer *node, depth int) string {
	written, rival := writer.fieldFor(f)
	switch {
	case rival != nil:
		return fmt.Sprintf("the writer's fields %s and %s both stand for it; remove the alias", written.name, rival.name)
	case written != nil:
		return c.compare(f.typ, written.typ, depth+1)
	case f.hasDefault:
		return ""
	case !f.badDefault:
		return "the reader has no default for it, and the writer lacks it; give the field a default"
	}
	fix := "correct the default"
	if f.fallback == nil {
		fix += `, or make the type a union that begins with "null"`
	}
	return fmt.Sprintf("the writer lacks it, and the reader's default %.60s does not fit the type %s; %s",
		jsondoc.Print(f.fallback), describe(f.typ), fix)
}

// fieldFor returns the field of n that has the name or an alias of a reader's field, and a second one if there is any.
func (n *node) fieldFor(reader *field) (found, rival *field) {
	if i, ok := n.fieldIndex[reader.name]; ok {
		found = &n.fields[i]
	}
	for _, alias := range reader.aliases {
		if i, ok := n.fieldIndex[alias]; ok && found != nil {
			rival = cmp.Or(rival, &n.fields[i])
		} else if ok {
			found = &n.fields[i]
		}
	}
	return found, rival
}
