package jsonschema

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/dlclark/regexp2/v2"

	"gregor/internal/schema/internal/limit"
)

func (s *Schema) validate(value any) error {
	v, err := s.validator()
	if err != nil {
		return err
	}
	r := rehearsal{patterns: v.patterns, backtracking: v.backtracking, offStep: map[*node][]any{}, visits: map[*node]int{}}
	r.visit(s.root, measure(value), 0)
	for _, numbers := range r.offStep {
		r.budget.Spend(len(numbers) * r.divisions)
	}
	for _, texts := range r.matches.refused {
		r.budget.Spend(len(texts) * r.matches.count)
	}
	for use, names := range r.matches.names {
		r.budget.Spend(len(names) * r.visits[use.node])
	}
	if err := cmp.Or(r.matches.err, r.budget.Err("validating the record")); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for n, forbidden := range v.offStep {
		forbidden.Enum = append([]any{}, r.offStep[n]...)
	}
	for _, fill := range v.fillers {
		fill(&r.matches)
	}
	if err := v.resolved.Validate(value); err != nil {
		return v.explain(err)
	}
	return nil
}

// explain keeps the innermost of the library's errors, and names its place in the user's schema.
func (v *validator) explain(err error) error {
	at := &node{at: "#"}
	for ; errors.Unwrap(err) != nil; err = errors.Unwrap(err) {
		number, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "validating "+defsPath), ":")
		if i, err := strconv.Atoi(number); err == nil && i >= 0 && i < len(v.nodes) {
			at = v.nodes[i]
		}
	}
	reason := err.Error()
	switch keyword, _, _ := strings.Cut(reason, ":"); keyword {
	case "anyOf":
		reason = "it must match one of the alternatives"
	case "oneOf":
		reason = "it must match exactly one of the alternatives"
	case "pattern":
		if start, ok := strings.CutSuffix(reason, strconv.Quote(matchesNothing)); ok {
			reason = start + strconv.Quote(at.pattern)
		}
	case "not":
		reason = "the schema excludes it"
		if at.rules != nil && at.multipleOf != nil && at.not == nil {
			reason = "it must be a multiple of " + at.multipleOf.RatString()
		}
	}
	return fmt.Errorf("the value does not match the schema at %s: %s", at.at, reason)
}

// instance is a JSON value with the size of each of its parts.
type instance struct {
	size       int
	text       *string
	number     float64
	items      []instance
	properties map[string]instance
}

func measure(value any) instance {
	in := instance{size: 8}
	switch value := value.(type) {
	case float64:
		in.number = value
	case string:
		in.size, in.text = in.size+len(value), &value
	case []any:
		in.items = make([]instance, len(value))
		for i, item := range value {
			in.items[i] = measure(item)
			in.size += in.items[i].size
		}
	case map[string]any:
		for name, property := range value {
			put(&in.properties, name, measure(property))
			in.size += len(name) + in.properties[name].size
		}
	}
	return in
}

// rehearsal counts the most work that a validation can take. The library cannot be interrupted, and its work can double
// with each $ref.
type rehearsal struct {
	patterns patterns
	budget   limit.Budget

	offStep   map[*node][]any // the numbers that violate each multipleOf
	divisions int

	backtracking map[string]*regexp2.Regexp
	matches      matchResults
	visits       map[*node]int // of nodes with patternProperties
}

func (r *rehearsal) visit(n *node, in instance, depth int) {
	// An error quotes the value, and is copied at each level on its way up.
	if n == nil || !r.budget.Descend(depth) || !r.budget.Spend(2+depth/4+in.size/128) {
		return
	}
	if n.isFalse() {
		return
	}
	for _, part := range n.inPlace() {
		r.visit(part, in, depth+1)
	}
	if n.rules == nil {
		return
	}
	r.budget.Spend(len(n.properties) + len(n.required) + len(in.properties) + len(in.items) + n.quoted/64)
	if n.multipleOf != nil && r.budget.Spend(16) {
		r.divisions++
		exact, _ := new(big.Rat).SetString(strconv.FormatFloat(in.number, 'g', -1, 64))
		if !exact.Quo(exact, n.multipleOf).IsInt() {
			r.offStep[n] = append(r.offStep[n], in.number)
		}
	}
	if n.pattern != "" && in.text != nil {
		r.budget.Spend(r.patterns[n.pattern].size * len(*in.text) / 64)
	}
	if expression := r.backtracking[n.pattern]; expression != nil {
		r.matches.checkText(n, expression, in.text)
	}
	if len(n.patterns) > 0 {
		r.visits[n]++
	}
	for i, item := range in.items {
		r.visit(n.item(i), item, depth+1)
		r.visit(n.contains, item, depth+1)
	}
	for name, property := range in.properties {
		r.visit(n.names, measure(name), depth+1)
		r.property(n, name, property, depth+1)
	}
}

func (r *rehearsal) property(n *node, name string, value instance, depth int) {
	own, declared := n.properties[name]
	r.visit(own, value, depth)
	for pattern, schema := range n.patterns {
		matches, known := r.patterns.match(pattern, name, &r.budget)
		if expression := r.backtracking[pattern]; expression != nil && r.budget.Spend(1) {
			matches, known = r.matches.matchName(patternUse{n, pattern}, expression, name), true
		}
		if !known {
			return // the budget is spent
		}
		if matches {
			declared = true
			r.visit(schema, value, depth)
		}
	}
	if !declared {
		r.visit(n.additional, value, depth)
	}
}
