package jsonschema

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/schema/internal/jsondoc"
	"gregor/internal/schema/internal/limit"
)

func (s *Schema) validate(value any) error {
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

// shown is a value of the record in a message.
type shown struct{ value any }

func (s shown) String() string { return fmt.Sprintf("%.100s", jsondoc.Print(s.value)) }

// check reports whether a value is valid.
func (v *validation) check(n *node, value any, depth int) bool {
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
func (v *validation) checkValue(n *node, value any) bool {
	typ := typeOfDecoded(value)
	switch {
	case n.enum != nil && !v.enums[n][identity(value, &v.budget)]:
		return v.fail(n, "%v is none of the allowed values %v", shown{value}, allowed(n.enum))
	case n.types == 0:
		return v.fail(n, "the schema excludes it")
	case n.types&typ == 0:
		return v.fail(n, "%v has the type %v, and must have %v", shown{value}, typ, n.types)
	}
	for _, b := range n.bounds {
		if b.types&typ != 0 && !b.admits(v.measure(value)) {
			return v.fail(n, "%v is beyond its %s", shown{value}, b.text)
		}
	}
	switch typed := value.(type) {
	case float64:
		if n.multipleOf != nil && v.budget.Spend(16) && !isMultiple(typed, n.multipleOf) {
			return v.fail(n, "it must be a multiple of %s", n.multipleOf.RatString())
		}
	case string:
		if n.pattern != "" && !v.match(n.pattern, typed) {
			return v.fail(n, "%v does not match the pattern %q", shown{value}, n.pattern)
		}
	}
	return true
}

// allowed is an enum in a message.
type allowed map[string]typeSet

func (a allowed) String() string { return fmt.Sprintf("%.300s", strings.Join(sortedKeys(a), ", ")) }

// typeOfDecoded is typeOf for a value whose numbers are float64.
func typeOfDecoded(value any) typeSet {
	number, ok := value.(float64)
	switch {
	case !ok:
		return typeOf(value)
	case number == math.Trunc(number):
		return integers
	}
	return fractions
}

// measure returns what the bounds of a value's type apply to.
func (v *validation) measure(value any) float64 {
	switch value := value.(type) {
	case string:
		v.budget.Spend(len(value) / 128)
		return float64(utf8.RuneCountInString(value))
	case []any:
		return float64(len(value))
	case map[string]any:
		return float64(len(value))
	}
	return value.(float64)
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

func (v *validation) checkConditions(n *node, value any, depth int) bool {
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

func (v *validation) checkMembers(n *node, value any, depth int) bool {
	switch members := value.(type) {
	case []any:
		return v.budget.Spend(len(members)) && v.checkItems(n, members, depth) && v.checkContains(n, members, depth)
	case map[string]any:
		return v.budget.Spend(len(members)+len(n.required)) && v.checkObject(n, members, depth)
	}
	return true
}

func (v *validation) checkItems(n *node, items []any, depth int) bool {
	var seen map[any]bool
	if n.unique {
		seen = make(map[any]bool, len(items))
	}
	for i, item := range items {
		if !v.check(n.item(i), item, depth) {
			return false
		}
		if !n.unique {
			continue
		}
		seen[identity(item, &v.budget)] = true
		if len(seen) <= i || !v.budget.Spend(1) {
			return v.fail(n, "the items must be unique, and %v is repeated", shown{item})
		}
	}
	return true
}

func (v *validation) checkContains(n *node, items []any, depth int) bool {
	if n.contains == nil {
		return true
	}
	count := 0
	for _, item := range items {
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

// checkObject reports the broken property with the first name, so that a record always gets the same message.
func (v *validation) checkObject(n *node, object map[string]any, depth int) bool {
	var first string
	var failed *node
	var reason func() string
	note := func(name string) {
		if failed == nil || name < first {
			first, failed, reason = name, v.failed, v.reason
		}
	}
	for name, member := range object {
		if !v.checkProperty(n, name, member, depth) || !v.check(n.dependent[name], object, depth) {
			note(name)
		}
	}
	for name := range n.required {
		if _, ok := object[name]; !ok {
			v.fail(n, "the required property %q is missing", name)
			note(name)
		}
	}
	v.failed, v.reason = failed, reason
	return failed == nil
}

func (v *validation) checkProperty(n *node, name string, member any, depth int) bool {
	own, declared := n.properties[name]
	if !v.budget.Spend(len(name)/128) || (n.names != nil && !v.check(n.names, name, depth)) || !v.check(own, member, depth) {
		return false
	}
	for pattern, schema := range n.patterns {
		if !v.budget.Spend(1) {
			return false
		}
		if !v.match(pattern, name) {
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
