package jsonschema

import (
	"cmp"
	"fmt"

	"gregor/internal/schema/internal/limit"
)

// question asks whether reader accepts all the values of some types that writer accepts.
type question struct {
	reader, writer *node
	types          typeSet
	lenient        bool
}

// problem is a negative answer. Most are discarded while alternatives are tried, so the message is formatted late.
type problem struct {
	at     string
	format string
	args   []any

	wrongType *node // the reader, if it does not even accept the type
}

func refuse(reader *node, format string, args ...any) *problem {
	return &problem{at: reader.at, format: format, args: args}
}

// comparison proves that one schema accepts all that another accepts. What it cannot prove counts as incompatible.
type comparison struct {
	lenient  bool
	anything *node
	answers  map[question]*problem
	assumed  []question    // the questions with positive answers, which may rest on one that is still open
	matched  map[*node]int // the alternative that matched last; the next match is usually close to it
	patterns patterns
	depth    int
	budget   limit.Budget
}

// CanRead returns the first reason why s may reject a value that writer accepts.
func (s *Schema) CanRead(writer *Schema, lenient bool) ([]string, error) {
	c := comparison{
		lenient:  lenient,
		anything: &node{rules: &rules{types: allTypes}},
		answers:  map[question]*problem{},
		matched:  map[*node]int{},
		patterns: patterns{},
	}
	p := c.covers(s.root, writer.root, allTypes)
	if err := c.budget.Err("the comparison"); err != nil || p == nil {
		return nil, err
	}
	return []string{p.at + ": " + fmt.Sprintf(p.format, p.args...)}, nil
}

// covers answers a question. One that comes up again while it is open is assumed to hold, which ends the recursion of
// recursive schemas.
func (c *comparison) covers(r, w *node, types typeSet) *problem {
	if !c.budget.Descend(c.depth) {
		return &problem{}
	}
	r, w = c.target(r), cmp.Or(c.target(w), c.anything)
	if w.rules != nil {
		types &= w.types
	}
	if r == nil || types == 0 {
		return nil
	}
	q := question{r, w, types, c.lenient}
	if p, ok := c.answers[q]; ok {
		return p
	}
	c.budget.Spend(8)
	mark := len(c.assumed)
	c.answers[q], c.assumed = nil, append(c.assumed, q)
	c.depth++
	p := c.decide(r, w, types)
	c.depth--
	if p != nil {
		for _, dependent := range c.assumed[mark:] {
			delete(c.answers, dependent)
		}
		c.answers[q], c.assumed = p, c.assumed[:mark]
	}
	return p
}

// target follows references.
func (c *comparison) target(n *node) *node {
	for n != nil && len(n.all) == 1 && c.budget.Spend(1) {
		n = n.all[0]
	}
	return n
}

func every[T any](list []T, check func(T) *problem) *problem {
	for _, element := range list {
		if p := check(element); p != nil {
			return p
		}
	}
	return nil
}

func (c *comparison) decide(r, w *node, types typeSet) *problem {
	if c.lenient && types&objects != 0 {
		if p := c.keepsBranches(r, w); p != nil {
			return p
		}
	}
	switch {
	case r.all != nil:
		return every(r.all, func(part *node) *problem { return c.covers(part, w, types) })
	case w.alternatives != nil:
		return every(w.alternatives, func(branch *node) *problem { return c.covers(r, branch, types) })
	case w.all != nil:
		p := c.coversOne(r, w.all, types)
		if p != nil && r.alternatives != nil {
			return c.alternatives(r, w, types)
		}
		return p
	case r.alternatives != nil:
		return c.alternatives(r, w, types)
	}
	return c.rules(r, w, types)
}

// coversOne checks r against values that match all of parts, for which it is enough to cover one of them.
func (c *comparison) coversOne(r *node, parts []*node, types typeSet) (first *problem) {
	c.budget.Spend(len(parts))
	for _, part := range parts {
		if part = c.target(part); part != nil && part.rules != nil {
			types &= part.types
		}
	}
	// The lenient rules would let any object stand in for the part that has the reader's properties.
	if c.lenient {
		if related := c.sharingProperties(r, parts); len(related) > 0 {
			parts = related
		}
	}
	for _, part := range parts {
		p := c.covers(r, part, types)
		if p == nil {
			return nil
		}
		if first == nil || part != nil && r != nil && part.at == r.at {
			first = p
		}
	}
	return first
}

// alternatives looks for a branch of the reader for each of the writer's types. Like Confluent, it treats oneOf as anyOf.
func (c *comparison) alternatives(r, w *node, types typeSet) *problem {
	for single := typeSet(1); single <= objects; single <<= 1 {
		if types&single == 0 {
			continue
		}
		if p := c.alternative(r, w, single); p != nil {
			return p
		}
	}
	return nil
}

func (c *comparison) alternative(r, w *node, single typeSet) *problem {
	var candidates []*problem
	start := c.matched[r]
	for offset := range r.alternatives {
		i := (start + offset) % len(r.alternatives)
		p := c.covers(r.alternatives[i], w, single)
		if p == nil {
			c.matched[r] = i
			return nil
		}
		if p.wrongType != c.target(r.alternatives[i]) {
			candidates = append(candidates, p)
		}
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	return refuse(r, "no alternative of the reader accepts every %v that the writer allows at %s", single, cmp.Or(w.at, "this place"))
}
