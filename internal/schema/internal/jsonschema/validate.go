package jsonschema

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/schema/internal/limit"
)

func (s *Schema) validate(value instance) error {
	shared, err := s.validator()
	if err != nil {
		return err
	}
	v := validation{validator: shared}
	valid := v.check(s.root, value, 0)
	if err := cmp.Or(v.matches.err, v.budget.Err("validating the record")); err != nil || valid {
		return err
	}
	return fmt.Errorf("the value does not match the schema at %s: %s", v.failed.at, v.reason())
}

// validation checks one record. Its work can double with each $ref, so it has a budget, after which its results mean
// nothing.
type validation struct {
	*validator
	budget  limit.Budget
	matches backtracker

	// The last rule that was broken. Most are those of alternatives that do not matter, so it is worded only on demand.
	failed *node
	reason func() string
}

func (v *validation) fail(n *node, format string, args ...any) bool {
	v.failed, v.reason = n, func() string { return fmt.Sprintf(format, args...) }
	return false
}

// check reports whether a value is valid.
func (v *validation) check(n *node, value instance, depth int) bool {
	switch {
	case n == nil:
		return true
	case !v.budget.Descend(depth):
		return false
	case n.rules != nil:
		return v.checkValue(n, value) && v.checkMembers(n, value, depth+1) && v.checkConditions(n, value, depth+1)
	}
	for _, part := range n.all {
		if !v.check(part, value, depth+1) {
			return false
		}
	}
	matches := 0
	for _, alternative := range n.alternatives {
		if !v.check(alternative, value, depth+1) {
			continue
		}
		matches++
		if !n.exactlyOne {
			break
		}
	}
	switch {
	case matches == 1 || len(n.alternatives) == 0:
		return true
	case n.exactlyOne:
		return v.fail(n, "it must match exactly one of the alternatives")
	}
	return v.fail(n, "it must match one of the alternatives")
}

// checkValue applies the rules that need no other schema.
func (v *validation) checkValue(n *node, value instance) bool {
	e, typ := &value[0], value[0].typ
	switch {
	case n.enum != nil && !v.enums[n][identityOf(value, &v.budget)]:
		return v.fail(n, "%v is none of the allowed values %v", value, allowed(n.enum))
	case n.types == 0:
		return v.fail(n, "the schema excludes it")
	case n.types&typ == 0:
		return v.fail(n, "%v has the type %v, and must have %v", value, typ, n.types)
	}
	for _, b := range n.bounds {
		if b.types&typ != 0 && !b.admits(v.measure(e)) {
			return v.fail(n, "%v is beyond its %s", value, b.text)
		}
	}
	if n.multipleOf != nil && typ&numbers != 0 && v.budget.Spend(16) && !isMultiple(e.number, n.multipleOf) {
		return v.fail(n, "it must be a multiple of %s", n.multipleOf.RatString())
	}
	if n.pattern != "" && typ == texts && !v.match(n.pattern, string(unquote(e.text))) {
		return v.fail(n, "%v does not match the pattern %q", value, n.pattern)
	}
	return true
}

// allowed is an enum in a message.
type allowed map[string]typeSet

func (a allowed) String() string { return fmt.Sprintf("%.300s", strings.Join(sortedKeys(a), ", ")) }

// measure returns what the bounds of a value's type apply to.
func (v *validation) measure(e *element) float64 {
	switch e.typ {
	case texts:
		v.budget.Spend(len(e.text) / 128)
		return float64(utf8.RuneCount(unquote(e.text)))
	case arrays, objects:
		return float64(e.count)
	}
	return e.number
}

func (b bound) admits(measure float64) bool {
	if measure == b.rounded {
		return !b.exclusive
	}
	return (measure < b.rounded) == strings.HasPrefix(b.keyword, "max")
}

// isMultiple divides decimal numbers, because in binary 19.99 is no multiple of 0.01.
func isMultiple(number float64, step *big.Rat) bool {
	exact, _ := new(big.Rat).SetString(strconv.FormatFloat(number, 'g', -1, 64))
	return exact.Quo(exact, step).IsInt()
}

func (v *validation) match(pattern, text string) bool {
	if expression := v.backtracking[pattern]; expression != nil {
		return v.budget.Spend(1) && v.matches.match(expression, text)
	}
	matches, _ := v.patterns.match(pattern, text, &v.budget)
	return matches
}

func (v *validation) checkConditions(n *node, value instance, depth int) bool {
	switch {
	case n.not != nil && v.check(n.not, value, depth):
		return v.fail(n, "the schema excludes it")
	case n.condition == nil:
		return true
	case v.check(n.condition, value, depth):
		return v.check(n.then, value, depth)
	}
	return v.check(n.otherwise, value, depth)
}

func (v *validation) checkMembers(n *node, value instance, depth int) bool {
	switch e := &value[0]; e.typ {
	case arrays:
		return v.budget.Spend(e.count) && v.checkItems(n, value, depth) && v.checkContains(n, value, depth)
	case objects:
		return v.budget.Spend(e.count) && v.checkObject(n, value, depth)
	}
	return true
}

func (v *validation) checkItems(n *node, array instance, depth int) bool {
	var seen map[identity]bool
	if n.unique {
		seen = make(map[identity]bool, array[0].count)
	}
	for i, item := range array.members() {
		if !v.check(n.item(i), item, depth) {
			return false
		}
		if !n.unique {
			continue
		}
		seen[identityOf(item, &v.budget)] = true
		if len(seen) <= i || !v.budget.Spend(1) {
			return v.fail(n, "the items must be unique, and %v is repeated", item)
		}
	}
	return true
}

func (v *validation) checkContains(n *node, array instance, depth int) bool {
	if n.contains == nil {
		return true
	}
	count := 0
	for _, item := range array.members() {
		if v.check(n.contains, item, depth) {
			count++
		}
	}
	if least, err := strconv.Atoi(cmp.Or(n.containsRange[0], "1")); err == nil && count < least {
		return v.fail(n, "%d items match what it must contain, and at least %d must", count, least)
	}
	if most, err := strconv.Atoi(n.containsRange[1]); err == nil && count > most {
		return v.fail(n, "%d items match what it must contain, and at most %d may", count, most)
	}
	return true
}

func (v *validation) checkObject(n *node, object instance, depth int) bool {
	required := 0
	for _, member := range object.members() {
		name := member[0].name
		if !v.checkProperty(n, name, member, depth) || !v.check(n.dependent[string(name)], object, depth) {
			return false
		}
		if n.required[string(name)] {
			required++
		}
	}
	return required == len(n.required) || v.fail(n, "the required property %q is missing", missing{n.required, object})
}

// missing is the first of the required names that an object lacks, in a message.
type missing struct {
	required map[string]bool
	object   instance
}

func (m missing) String() string {
	rest := maps.Clone(m.required)
	for _, member := range m.object.members() {
		delete(rest, string(member[0].name))
	}
	return sortedKeys(rest)[0]
}

func (v *validation) checkProperty(n *node, name []byte, member instance, depth int) bool {
	own, declared := n.properties[string(name)]
	if !v.budget.Spend(len(name)/128) || !v.checkName(n.names, name, depth) || !v.check(own, member, depth) {
		return false
	}
	for pattern, schema := range n.patterns {
		if !v.budget.Spend(1) {
			return false
		}
		if !v.match(pattern, string(name)) {
			continue
		}
		declared = true
		if !v.check(schema, member, depth) {
			return false
		}
	}
	if !declared && n.additional.isFalse() {
		return v.fail(n, "the additional property %q is not allowed", name)
	}
	return declared || v.check(n.additional, member, depth)
}

func (v *validation) checkName(n *node, name []byte, depth int) bool {
	if n == nil {
		return true
	}
	text, _ := jsontext.AppendQuote(nil, name) // it is valid UTF-8
	return v.check(n, instance{{typ: texts, text: text, size: 1}}, depth)
}
