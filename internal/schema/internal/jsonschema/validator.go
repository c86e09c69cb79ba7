package jsonschema

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"

	"github.com/dlclark/regexp2/v2"

	"gregor/internal/schema/internal/limit"
)

// validator is what all validations with one schema share. It does not change once it is built.
type validator struct {
	patterns     patterns
	backtracking map[string]*regexp2.Regexp // the patterns that Go cannot compile
	enums        map[*node]map[identity]bool
}

func newValidator(root *node) (*validator, error) {
	v := &validator{patterns: patterns{}, enums: map[*node]map[identity]bool{}}
	var budget limit.Budget
	seen := map[*node]bool{nil: true}
	for queue := []*node{root}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if seen[n] {
			continue
		}
		seen[n] = true
		queue = append(queue, n.inPlace()...)
		if n.rules == nil {
			continue
		}
		queue = append(append(queue, n.prefix...), n.items, n.contains, n.additional, n.names)
		queue = slices.AppendSeq(slices.AppendSeq(queue, maps.Values(n.properties)), maps.Values(n.patterns))
		if err := v.compilePatterns(n, &budget); err != nil {
			return nil, err
		}
		v.addEnum(n)
	}
	return v, nil
}

func (v *validator) compilePatterns(n *node, budget *limit.Budget) error {
	for _, pattern := range append(sortedKeys(n.patterns), n.pattern) {
		compiled := v.patterns.compile(pattern, budget)
		if err := budget.Err("compiling the patterns"); err != nil {
			return err
		}
		if compiled.expression != nil || v.backtracking[pattern] != nil {
			continue
		}
		expression, err := compileBacktracking(pattern)
		if err != nil {
			return fmt.Errorf("%s: cannot check the pattern %.200q: %w", n.at, pattern, err)
		}
		put(&v.backtracking, pattern, expression)
	}
	return nil
}

func (v *validator) addEnum(n *node) {
	if n.enum == nil {
		return
	}
	v.enums[n] = make(map[identity]bool, len(n.enum))
	for text := range n.enum {
		if value, err := new(instanceReader).read([]byte(text)); err == nil { // otherwise no record can have its number
			v.enums[n][identityOf(value, new(limit.Budget))] = true
		}
	}
}

// identity is equal for equal values.
type identity struct {
	typ    typeSet
	text   string
	number float64
}

func identityOf(in instance, budget *limit.Budget) identity {
	e := &in[0]
	switch e.typ {
	case integers, fractions:
		return identity{typ: numbers, number: e.number}
	case texts:
		budget.Spend(len(e.text) / 128)
		return identity{typ: texts, text: string(unquote(e.text))}
	case arrays, objects:
		budget.Spend(len(e.text) / 4)
		canonical := jsontext.Value(bytes.Clone(e.text))
		_ = canonical.Canonicalize() // it has been read before
		return identity{typ: e.typ, text: string(canonical)}
	}
	return identity{typ: e.typ, text: string(e.text)}
}
